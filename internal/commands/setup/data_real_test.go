//go:build realpg

package setup

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/host"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
)

var here pgtest.Machine

func TestMain(m *testing.M) { os.Exit(here.Run(m)) }

// instance is a joining node with an instance that is fresh from initdb.
type instance struct {
	joinPlanner
	setuptest.Server
	t *testing.T
}

func newInstance(t *testing.T) *instance {
	i := &instance{t: t}
	i.Server = setuptest.NewServer(t, &here, &i.Builder)
	i.DB = pg.New(i.Layout.Config)
	return i
}

func (i *instance) holds(want Contents) {
	i.t.Helper()
	d, err := i.readData(i.t.Context())
	require.NoError(i.t, err)
	require.Equal(i.t, want, d.Contents)
}

func TestRealEveryKindOfUserDataIsSeen(t *testing.T) {
	for _, c := range [][2]string{
		{"postgres", "create table t ()"}, {"template1", "create sequence s"}, {"postgres", "create database d"},
		{"postgres", "select lo_from_bytea(0, 'a')"},
	} {
		i := newInstance(t)
		i.Ctl("start")
		i.SQL("postgres", "analyze") // as autovacuum does in any new instance
		i.holds(UnusedData)
		i.SQL(c[0], c[1])
		i.holds(UsedData)
		require.ErrorIs(t, i.checkStillDisposable(t.Context()), host.ErrStillRuns)
		i.Ctl("stop")
		require.ErrorContains(t, i.checkStillDisposable(t.Context()), "was not removed", c[1])
	}
}

func TestRealWALThatIsNotReplayedMayBeUserData(t *testing.T) {
	i := newInstance(t)
	i.holds(UnusedData)
	require.NoError(t, i.DB.SetStandby(t.Context()))
	i.holds(UndecidedData)
	require.NoError(t, os.Remove(filepath.Join(i.Layout.DataDir, datadir.StandbySignalFile)))
	i.Ctl("start")
	i.Ctl("stop", "-m", "immediate")
	i.holds(UndecidedData)
}

// killedWhileFilling leaves the mark and the data of a run that was killed.
func (i *instance) killedWhileFilling(system string) {
	var mark []byte
	require.NoError(i.t, i.refill(filling{DataDir: i.Layout.DataDir, System: system}, func() (err error) {
		i.holds(NoData)
		require.NoError(i.t, exec.Command("cp", "-aT", here.Template, i.Layout.DataDir).Run())
		mark, err = os.ReadFile(i.fillingFile())
		return err
	}))
	i.holds(UnusedData)
	require.NoError(i.t, os.WriteFile(i.fillingFile(), mark, 0o600))
	require.NoError(i.t, here.Configure(i.Layout.ConfigFile, pgtest.Basics(i.Root)...))
}

func TestRealOnlyWhatAKilledRunHasLeftIsUnfinished(t *testing.T) {
	i := newInstance(t)
	control, err := i.DB.Control(t.Context())
	require.NoError(t, err)
	for system, asBaseBackup := range map[string]Contents{"": UsedData, "1": UsedData,
		control.SystemIdentifier: UnfinishedData} {
		i.killedWhileFilling(system)
		if system != "1" {
			i.holds(UnfinishedData)
		}
		i.Ctl("start")
		i.SQL("postgres", "create table t ()")
		i.Ctl("stop")
		i.holds(UsedData)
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
	i.holds(NoData)
	require.NoFileExists(t, i.fillingFile())
}

func TestRealADumpInTheDataDirectoryIsUserData(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "pg_dump.sql"), nil, 0o600))
	i.holds(UsedData)
}

func TestRealReplicationRoleHasItsPasswordAndTheFiles(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	i.SQL("postgres", "create role stranger")
	require.NoError(t, i.WithConn(t.Context(), func(conn *query.Conn) error {
		has := func(password string) bool {
			role, err := conn.ReplicationRoleState(t.Context(), password)
			require.NoError(t, err)
			return role == query.RoleState{Exists: true, HasFunction: true, MayRewind: true, HasPassword: true}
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
		i.SQL("postgres",
			"set password_encryption = 'scram-sha-256'; alter role "+query.ReplicationRole+" password 'by the server'")
		require.True(t, has("by the server"))
		files, err := conn.ConfigurationFiles(t.Context())
		require.Len(t, files, 4)
		return err
	}))
	const read = "; select * from pgsqlms.configuration_files()"
	i.SQL("postgres", "set role "+query.ReplicationRole+read)
	require.ErrorContains(t, here.Tool("psql", "-h", i.Root, "-c", "set role stranger"+read, "postgres"),
		"permission denied")
}

func TestRealAJoinTriesThePrimarysFiles(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	to, err := i.DB.UsableConninfo(t.Context(), "host="+i.Root+" user="+here.User.Name)
	require.NoError(t, err)
	i.source.node, i.source.sql, i.source.at = "n1", to, to
	require.NoError(t, errors.Join(i.checkSourceFiles(t.Context()), i.primaryFiller().verify(t.Context())))
	require.False(t, i.Refused())

	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "root.bak"), []byte("a"), 0o600))
	require.ErrorContains(t, i.primaryFiller().verify(t.Context()), "of n1, root.bak cannot be read")
	require.NoError(t, i.checkSourceFiles(t.Context()))
	require.True(t, i.Refused())
}

func TestRealAJoinWithoutRightsReadsABackupFirst(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "pg_hba.conf"),
		[]byte("local all all trust\nlocal replication all trust\n"), 0o600))
	i.Ctl("start")
	i.SQL("postgres", "create role plain login replication")
	to, err := i.DB.UsableConninfo(t.Context(), "host="+i.Root+" user=plain")
	require.NoError(t, err)
	i.source.node, i.source.sql, i.source.at = "n1", to, to
	require.NoError(t, os.WriteFile(filepath.Join(i.Layout.DataDir, "root.bak"), []byte("a"), 0o600))
	require.NoError(t, i.primaryFiller().verify(t.Context()), "an empty directory has nothing to lose")
	i.Data.Contents = UnusedData
	require.ErrorContains(t, i.primaryFiller().verify(t.Context()), "root.bak")
}

func TestRealOnlyAnUntouchedInstanceIsDisposable(t *testing.T) {
	for _, c := range [][3]string{
		{"postgres", "vacuum freeze analyze", ""},
		{"postgres", "create role analyst", "pg_authid"},
		{"postgres", "comment on database postgres is 'mine'", "pg_shdescription"},
		{"postgres", "select lo_create(0)", "pg_largeobject_metadata"},
		{"template1", "grant create on schema public to public", "pg_namespace"},
		{"postgres", "alter system set work_mem = '5MB'", "work_mem"},
		{"postgres", "select pg_create_physical_replication_slot('mine')", "slot mine"},
	} {
		i := newInstance(t)
		i.Ctl("start")
		i.SQL(c[0], c[1])
		i.SQL(c[0], "vacuum freeze")
		require.NoError(t, i.Run(t.Context(), i.LookAtData, i.checkDisposable))
		require.Equal(t, c[2] != "", i.Refused(), "%s: %v", c[1], i.Checks)
		require.Contains(t, i.Checks[0].Found, c[2])
		if i.Ctl("stop"); c[2] == "" {
			require.NoError(t, i.checkStillDisposable(t.Context()))
		} else {
			require.ErrorContains(t, i.checkStillDisposable(t.Context()), c[2])
		}
	}
}
