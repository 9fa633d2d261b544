//go:build realpg

package newdata

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// asReplicator returns how to reach a running server as the role that init creates.
func (s *server) asReplicator() pg.Conninfo {
	s.t.Helper()
	s.sql(query.ReplicationRoleSQL)
	c, err := s.UsableConninfo(s.t.Context(), fmt.Sprintf("host=%s user=%s", s.file("socket"), query.ReplicationRole))
	require.NoError(s.t, err)
	return c
}

// Both ways of looking find the same files, and pg_basebackup fails on exactly those that are said to stop it.
func TestRealObstaclesAreFound(t *testing.T) {
	s, other := newPrimary(t), newServer(t)
	require.NoError(t, os.Mkdir(s.file("space"), 0o700))
	s.own(s.file("space"))
	s.plant("pg_hba.conf", "local all all trust\nlocal replication all trust\n")
	s.start().sql("CREATE TABLESPACE far LOCATION '" + s.file("space") + "'")
	space := filepath.Join(tablespaceDir, s.sql("SELECT oid FROM pg_tablespace WHERE spcname = 'far'"))
	versions, err := os.ReadDir(s.data(space))
	require.NoError(t, err)
	version, c := filepath.Join(space, versions[0].Name()), s.asReplicator()
	s.plant("an empty file's name", "")
	s.plant("pg_stat_tmp/unfetched", "")
	require.NoError(t, os.Mkdir(s.data("pg_wal/walg_data"), 0o700))
	s.own(s.data("pg_wal/walg_data"))
	s.plant("pg_wal/walg_data/000000010000000000000001.ok", "")

	roots := func(text string) func(string) error {
		return func(path string) error { return os.WriteFile(path, []byte(text), 0o600) }
	}
	directory := func(path string) error { return os.Mkdir(path, 0o700) }
	special := func(kind uint32) func(string) error {
		return func(path string) error { return errors.Join(syscall.Mknod(path, kind, 0), os.Chmod(path, 0o666)) }
	}
	var trial Trial
	for _, one := range []struct {
		Obstacle
		make func(path string) error
	}{
		{Obstacle{"postgresql.auto.conf.bak", Unreadable}, roots("a")},
		{Obstacle{"empty", Unreadable}, roots("")},
		{Obstacle{"base/saved", Unreadable}, directory},
		{Obstacle{"base/1/99999.1", Unreadable}, roots("a")},
		{Obstacle{"base/1/99999.bak", Unreadable}, roots("a")},
		{Obstacle{version + "/note", Unreadable}, roots("a")},
		{Obstacle{space + "/lost+found", Unreadable}, directory},
		{Obstacle{"pg_wal/note", Unreadable}, roots("a")},
		{Obstacle{".s.PGSQL.5432", Special}, special(syscall.S_IFSOCK)},
		{Obstacle{"fifo", Special}, special(syscall.S_IFIFO)},
		{Obstacle{version + "/fifo", Special}, special(syscall.S_IFIFO)},
	} {
		require.NoError(t, one.make(s.data(one.Path)))
		if databaseDir.MatchString(path.Dir(one.Path)) {
			trial.opened = trial.opened.Add(-relationsTrusted)
		}
		found, err := trial.Run(t.Context(), other.Instance, c)
		require.NoError(t, err, one.Path)
		require.Equal(t, []Obstacle{one.Obstacle}, found)
		local, err := Of(s.Instance).Files(t.Context())
		require.NoError(t, err)
		require.Equal(t, found, local.Obstacles)
		_, err = Clone{MaxRate: 1 << 30, Stall: stallTest}.Trial().Run(t.Context(), other.Client, c)
		require.Equal(t, one.StopsClone(), err != nil, "%s: %v", one.Path, err)
		require.NoError(t, os.Remove(s.data(one.Path)))
	}

	require.NoError(t, special(syscall.S_IFIFO)(s.data("pg_wal/fifo"))) // where no base backup looks
	checkpoint := s.sql("SELECT checkpoint_lsn FROM pg_control_checkpoint()")
	found, err := trial.Run(t.Context(), other.Instance, c)
	require.NoError(t, err)
	require.Equal(t, []Obstacle{{"pg_wal/fifo", Doubtful}}, found)
	require.Equal(t, checkpoint, s.sql("SELECT checkpoint_lsn FROM pg_control_checkpoint()"),
		"it knows the other empty file by now")
}

func TestRealObstaclesOfATargetAreFound(t *testing.T) {
	s := newPrimary(t)
	require.NoError(t, errors.Join(os.Chmod(s.data("global/pg_filenode.map"), 0o400),
		os.Chmod(s.data("pg_xact"), 0o500), os.Chmod(s.data("pg_hba.conf"), 0o400)))
	files := s.layout().Files
	require.Equal(t, []Obstacle{{"global/pg_filenode.map", ReadOnly}, {"pg_xact", Stuck}}, files.Obstacles)
	require.True(t, files.Complete && files.Bytes == s.layout().Size)
}
