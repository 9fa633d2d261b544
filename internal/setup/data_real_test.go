//go:build realpg

package setup

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/setup/host"
	"pgsqlms/internal/setup/local"
)

var here pgtest.Machine

func TestMain(m *testing.M) { os.Exit(here.Run(m)) }

// instance is a joining node with an instance that is fresh from initdb.
type instance struct {
	joinPlanner
	t *testing.T
}

func newInstance(t *testing.T) *instance {
	dir, err := os.MkdirTemp("", "setup-")
	require.NoError(t, err)
	require.NoError(t, os.Chown(dir, int(here.User.UID), int(here.User.GID)))
	i := &instance{t: t}
	i.Root, i.Resource, i.Layout = dir, "pgsqld", local.PlainLayout(here.User, here.Bin, dir+"/data")
	i.Layout.Host, i.Layout.Port = dir, local.DefaultPort
	i.db = pg.New(i.Layout.Config)
	require.NoError(t, exec.Command("cp", "-a", here.Template, i.Layout.DataDir).Run())
	require.NoError(t, here.Configure(i.Layout.ConfigFile, pgtest.Basics(dir)...))
	t.Cleanup(func() {
		_ = here.Tool("pg_ctl", "stop", "-m", "immediate", "-D", i.Layout.DataDir)
		_ = os.RemoveAll(dir)
	})
	return i
}

// ctl runs pg_ctl. Its stop returns once postmaster.pid is gone, which is before the postmaster has exited.
func (i *instance) ctl(args ...string) {
	require.NoError(i.t, here.Tool("pg_ctl", append(args, "-D", i.Layout.DataDir, "-l", i.Root+"/log")...))
	if args[0] == "stop" {
		pgtest.WaitFor(i.t, "the exit of PostgreSQL", func() bool {
			found, err := i.db.Processes()
			return err == nil && !found.Running()
		})
	}
}

func (i *instance) sql(database, statement string) {
	require.NoError(i.t, here.Tool("psql", "-h", i.Root, "-c", statement, database))
}

func (i *instance) holds(want contents) {
	i.t.Helper()
	d, err := i.readData(i.t.Context())
	require.NoError(i.t, err)
	require.Equal(i.t, want, d.contents)
}

func TestRealEveryKindOfUserDataIsSeen(t *testing.T) {
	for _, c := range [][2]string{
		{"postgres", "create table t ()"}, {"template1", "create sequence s"}, {"postgres", "create database d"}, {"postgres", "select lo_from_bytea(0, 'a')"},
	} {
		i := newInstance(t)
		i.ctl("start")
		i.sql("postgres", "analyze") // as autovacuum does in any new instance
		i.holds(unused)
		i.sql(c[0], c[1])
		i.holds(used)
		require.ErrorIs(t, i.checkStillDisposable(t.Context()), host.ErrStillRuns)
		i.ctl("stop")
		require.ErrorContains(t, i.checkStillDisposable(t.Context()), "was not removed", c[1])
	}
}

func TestRealWALThatIsNotReplayedMayBeUserData(t *testing.T) {
	i := newInstance(t)
	i.holds(unused)
	require.NoError(t, i.db.SetStandby(t.Context()))
	i.holds(undecided)
	require.NoError(t, os.Remove(filepath.Join(i.Layout.DataDir, datadir.StandbySignalFile)))
	i.ctl("start")
	i.ctl("stop", "-m", "immediate")
	i.holds(undecided)
}

// killedWhileFilling leaves the mark and the data of a run that was killed.
func (i *instance) killedWhileFilling(system string) {
	var mark []byte
	require.NoError(i.t, i.refill(filling{DataDir: i.Layout.DataDir, System: system}, func() (err error) {
		i.holds(nothing)
		require.NoError(i.t, exec.Command("cp", "-aT", here.Template, i.Layout.DataDir).Run())
		mark, err = os.ReadFile(i.fillingFile())
		return err
	}))
	i.holds(unused)
	require.NoError(i.t, os.WriteFile(i.fillingFile(), mark, 0o600))
	require.NoError(i.t, here.Configure(i.Layout.ConfigFile, pgtest.Basics(i.Root)...))
}

func TestRealOnlyWhatAKilledRunHasLeftIsUnfinished(t *testing.T) {
	i := newInstance(t)
	control, err := i.db.Control(t.Context())
	require.NoError(t, err)
	for system, asBaseBackup := range map[string]contents{"": used, "1": used, control.SystemIdentifier: unfinished} {
		i.killedWhileFilling(system)
		if system != "1" {
			i.holds(unfinished)
		}
		i.ctl("start")
		i.sql("postgres", "create table t ()")
		i.ctl("stop")
		i.holds(used)
		require.NoError(t, os.Remove(filepath.Join(i.Layout.DataDir, startedMark)))
		i.holds(asBaseBackup)
	}
}

func TestRealAFailedFillingLeavesNothing(t *testing.T) {
	i := newInstance(t)
	failed := errors.New("failed")
	require.ErrorIs(t, i.refill(filling{DataDir: i.Layout.DataDir}, func() error {
		return errors.Join(failed, exec.Command("cp", "-aT", here.Template, i.Layout.DataDir).Run())
	}), failed)
	i.holds(nothing)
	require.NoFileExists(t, i.fillingFile())
}

func TestRealADumpInTheDataDirectoryIsUserData(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "pg_dump.sql"), nil, 0o600))
	i.holds(used)
}

func TestRealReplicationRoleHasItsPasswordAndTheFiles(t *testing.T) {
	i := newInstance(t)
	i.ctl("start")
	i.sql("postgres", "create role stranger")
	require.NoError(t, i.withConn(t.Context(), func(conn *query.Conn) error {
		has := func(password string) bool {
			role, err := conn.ReplicationRoleState(t.Context(), password)
			require.NoError(t, err)
			return role == query.RoleState{Exists: true, HasFunction: true, HasPassword: true}
		}
		require.False(t, has("a"))
		for _, password := range []string{"a", "b"} {
			require.NoError(t, conn.CreateReplicationRole(t.Context(), password))
		}
		require.True(t, has("b"))
		require.False(t, has("a"))
		require.NoError(t, conn.SetReplicationPassword(t.Context(), "c"))
		require.NoError(t, conn.CreateReplicationRole(t.Context(), ""))
		require.True(t, has("c"))
		i.sql("postgres", "set password_encryption = 'scram-sha-256'; alter role "+query.ReplicationRole+" password 'by the server'")
		require.True(t, has("by the server"))
		files, err := conn.ConfigurationFiles(t.Context())
		require.Len(t, files, 4)
		return err
	}))
	const read = "; select * from pgsqlms.configuration_files()"
	i.sql("postgres", "set role "+query.ReplicationRole+read)
	require.ErrorContains(t, here.Tool("psql", "-h", i.Root, "-c", "set role stranger"+read, "postgres"), "permission denied")
}

func TestRealAJoinTriesThePrimarysFiles(t *testing.T) {
	i := newInstance(t)
	i.ctl("start")
	to, err := i.db.UsableConninfo(t.Context(), "host="+i.Root+" user="+here.User.Name)
	require.NoError(t, err)
	i.source.node, i.source.sql, i.source.at = "n1", to, to
	require.NoError(t, errors.Join(i.checkSourceFiles(t.Context()), i.verifySource(t.Context())))
	require.False(t, i.Refused())

	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "root.bak"), []byte("a"), 0o600))
	require.ErrorContains(t, i.verifySource(t.Context()), "of n1, root.bak cannot be read")
	require.NoError(t, i.checkSourceFiles(t.Context()))
	require.True(t, i.Refused())
}

func TestRealAJoinWithoutRightsReadsABackupFirst(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "pg_hba.conf"), []byte("local all all trust\nlocal replication all trust\n"), 0o600))
	i.ctl("start")
	i.sql("postgres", "create role plain login replication")
	to, err := i.db.UsableConninfo(t.Context(), "host="+i.Root+" user=plain")
	require.NoError(t, err)
	i.source.node, i.source.sql, i.source.at = "n1", to, to
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "root.bak"), []byte("a"), 0o600))
	require.NoError(t, i.verifySource(t.Context()), "an empty directory has nothing to lose")
	i.data.contents = unused
	require.ErrorContains(t, i.verifySource(t.Context()), "root.bak")
}
