package datadir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// stalledContext lets time pass when a timeout is derived from it, as a slow machine does between setting a timeout and
// reading a file.
type stalledContext struct {
	context.Context
	stall func()
}

func (c stalledContext) Done() <-chan struct{} {
	c.stall()
	return c.Context.Done()
}

// stalled returns a context with this patience, in which a read takes twice localEndWait.
func stalled(t *testing.T, patience time.Duration) context.Context {
	return runner.WithMaxTimeout(stalledContext{t.Context(), sync.OnceFunc(func() {
		time.Sleep(2 * localEndWait)
	})}, patience)
}

func TestReadingWALTakesAsLongAsThePatienceAllows(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "pg_wal"), 0o700))
	require.NoError(t,
		os.WriteFile(filepath.Join(dir, "pg_wal", "000000010000000000000001"), make([]byte, 8192), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "PG_VERSION"), []byte("15\n"), 0o600))
	d := dirOf(Config{DataDir: dir, User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}})
	control, from := ControlData{Timeline: 1, Segment: 16 << 20}, wal.Position{Timeline: 1, LSN: 0x1000028}
	synctest.Test(t, func(t *testing.T) {
		_, err := d.ReplayEnd(stalled(t, 0), control, from)
		require.ErrorContains(t, err, context.DeadlineExceeded.Error())
		_, err = d.ReplayEnd(stalled(t, time.Minute), control, from)
		assert.NotContains(t, fmt.Sprint(err), context.DeadlineExceeded.Error())
	})
}

func TestOnlyMissingWALEndsAReplayAtItsBeginning(t *testing.T) {
	const segment = "pg_wal/000000010000000000000001"
	from := wal.Position{Timeline: 1, LSN: 0x1000028}
	control := ControlData{Timeline: 1, Segment: 16 << 20, MinRecovery: wal.Position{Timeline: 1, LSN: 0x1002000}}
	for name, c := range map[string]struct {
		major     int
		directory string
		known     bool
	}{
		"the file is missing":     {15, "pg_wal", true},
		"the file cannot be read": {15, segment, false},
		"its format is not known": {NewestMajor + 1, "pg_wal", false},
	} {
		dir := t.TempDir()
		require.NoError(t, os.MkdirAll(filepath.Join(dir, c.directory), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "PG_VERSION"), fmt.Appendln(nil, c.major), 0o600))
		d := dirOf(Config{DataDir: dir, User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}})
		end, err := d.ReplayEnd(t.Context(), control, from)
		assert.Equal(t, from, end, name)
		assert.Equal(t, c.known, err == nil, "%s: %v", name, err)
	}
}
