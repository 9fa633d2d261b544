package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWithinPassesOn(t *testing.T) {
	mine := errors.New("mine")
	n, err := Within(t.Context(), 0, func() (int, error) { return 7, mine })
	assert.Equal(t, 7, n)
	require.ErrorIs(t, err, mine)
}

// A result that arrives within the grace period is returned, although ctx has ended.
func TestWithinHearsALateAnswer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	n, err := Within(ctx, time.Minute, func() (int, error) {
		cancel()
		<-time.After(10 * time.Millisecond) // the late one, of which its caller knows nothing
		return 7, nil
	})
	require.NoError(t, err)
	assert.Equal(t, 7, n)
}

// A blocked system call is abandoned. Opening a FIFO without a writer blocks in the kernel, like hung storage.
func TestWithinGivesUpASystemCall(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hangs")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	back := make(chan struct{})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err := Within(ctx, 0, func() (string, error) {
		defer close(back)
		fd, err := syscall.Open(path, syscall.O_RDONLY, 0)
		syscall.Close(fd)
		return "opened", err
	})
	require.ErrorIs(t, err, ErrGivenUp)
	writer, err := os.OpenFile(path, os.O_RDWR, 0) // lets it go
	require.NoError(t, err)
	defer writer.Close()
	<-back
}
