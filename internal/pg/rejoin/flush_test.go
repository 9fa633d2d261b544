package rejoin

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/runner"
)

// newUnflushed returns a data directory with pg_control.
func newUnflushed(t *testing.T) *DataDir {
	d := Of(pg.New(pg.Config{PGData: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid())}}))
	require.NoError(t, os.Mkdir(d.path("global"), 0o700))
	require.NoError(t, os.WriteFile(d.path(datadir.ControlFile), nil, 0o600))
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
	var synced []string
	var guard sync.Mutex
	d.syncFile = func(f *os.File) error {
		guard.Lock()
		defer guard.Unlock()
		synced = append(synced, filepath.Clean(f.Name()))
		return f.Sync()
	}
	require.NoError(t, d.flush(t.Context(), d.cfg.DataDir+"/", time.Minute))
	assert.ElementsMatch(t, []string{
		d.cfg.DataDir, d.path("global"), d.path(datadir.ControlFile), d.path(tablespaceDir),
		d.path(walDir), d.path(walDir + "/file"), space, space + "/file",
	}, synced)
}

func TestAFlushWaitsForASlowDiskButNotForOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, disk := newUnflushed(t), make(chan struct{}, 1)
		d.syncFile = func(*os.File) error {
			disk <- struct{}{}
			time.Sleep(50 * time.Second)
			<-disk
			return nil
		}
		require.NoError(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute))

		d.syncFile = func(*os.File) error { <-disk; return nil }
		require.ErrorIs(t, d.flush(t.Context(), d.cfg.DataDir, time.Minute), ErrStalled)
		close(disk)
	})
}
