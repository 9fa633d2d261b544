package newdata

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// newUnflushed returns a data directory with pg_control.
func newUnflushed(t *testing.T) *DataDir {
	d := Of(pg.New(pg.Config{PGData: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid())}}))
	require.NoError(t, os.Mkdir(d.path("global"), 0o700))
	require.NoError(t, os.WriteFile(d.path(datadir.ControlFile), nil, 0o600))
	d.disk.fileSystemOf = func(*os.File) (safefile.FileSystem, error) { // whatever has the temporary directory
		return safefile.FileSystem{SyncsAsAWhole: true}, nil
	}
	return d
}

func TestAFlushCoversTheWALAndTheTablespaces(t *testing.T) {
	d, wal, space, other := newUnflushed(t), t.TempDir(), t.TempDir(), t.TempDir()
	require.NoError(t, os.Mkdir(d.path(tablespaceDir), 0o700))
	for link, target := range map[string]string{walDir: wal, tablespaceDir + "/16384": space, "log": other} {
		require.NoError(t, os.Symlink(target+"/", d.path(link))) // as a shell completes it
		require.NoError(t, os.WriteFile(filepath.Join(target, "file"), nil, 0o600))
	}
	require.NoError(t, syscall.Mkfifo(d.path("pipe"), 0o600))
	var awaited []string
	var syncs atomic.Int32
	d.disk.awaitWrites = func(dir *os.File, name string) error {
		awaited = append(awaited, filepath.Join(dir.Name(), name))
		return safefile.AwaitWrites(dir, name)
	}
	d.disk.syncFileSystem = func(*os.File) error { syncs.Add(1); return nil }
	require.NoError(t, d.flush(t.Context(), d.cfg.DataDir+"/", time.Minute))
	assert.ElementsMatch(t, []string{d.path(datadir.ControlFile), d.path(walDir + "/file"), space + "/file"}, awaited)
	assert.EqualValues(t, 1, syncs.Load(), "they share a file system")
}

func TestAFlushReportsAWriteErrorThatSyncfsHasMissed(t *testing.T) {
	for _, errno := range []error{syscall.EIO, syscall.EACCES} { // NFS can refuse a write that it has buffered
		d := newUnflushed(t)
		d.disk.awaitWrites = func(*os.File, string) error { return &os.PathError{Op: "sync", Err: errno} }
		require.ErrorIs(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute), errno)
	}
	d := newUnflushed(t)
	d.disk.sync = func(string) error { return syscall.EIO }
	require.ErrorIs(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute), syscall.EIO)
}

func TestAFlushEndsWithTheFilesThatSyncfsDoesNotVouchFor(t *testing.T) {
	for whole, want := range map[bool][]string{
		true: {"", "global", "global/1"}, false: {"", "global", "global/1", datadir.ControlFile},
	} {
		d := newUnflushed(t)
		require.NoError(t, os.WriteFile(d.path("global/1"), nil, 0o600))
		var synced []string
		var isWritten atomic.Bool
		d.disk.fileSystemOf = func(*os.File) (safefile.FileSystem, error) {
			return safefile.FileSystem{SyncsAsAWhole: whole}, nil
		}
		d.disk.syncFileSystem = func(*os.File) error { isWritten.Store(true); return nil }
		d.disk.sync = func(path string) error {
			assert.Equal(t, whole, isWritten.Load(), "the file system comes first")
			synced = append(synced, strings.TrimPrefix(strings.TrimPrefix(path, d.cfg.DataDir), "/"))
			return safefile.Sync(path)
		}
		require.NoError(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute))
		assert.Equal(t, want, synced)
	}
}

func TestAFlushWaitsForASlowDiskButNotForOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, back := newUnflushed(t), make(chan struct{})
		require.NoError(t, os.WriteFile(d.path("PG_VERSION"), nil, 0o600))
		d.disk.awaitWrites = func(*os.File, string) error { time.Sleep(50 * time.Second); return nil }
		d.disk.syncFileSystem = func(*os.File) error { time.Sleep(150 * time.Second); return nil }
		require.NoError(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute))

		d.disk.syncFileSystem = func(*os.File) error { <-back; return nil }
		require.ErrorIs(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute), ErrStalled)
		close(back)
	})
}
