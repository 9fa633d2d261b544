package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLockHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	holder, err := LockHolder(path)
	require.NoError(t, err)
	require.Zero(t, holder, "no file")
	lock, err := TryLock(path)
	require.NoError(t, err)
	holder, err = LockHolder(path)
	require.NoError(t, err)
	require.Equal(t, os.Getpid(), holder)
	lock.Close()
	holder, err = LockHolder(path)
	require.NoError(t, err)
	require.Zero(t, holder)
}
