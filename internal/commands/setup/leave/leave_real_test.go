//go:build realpg

package leave

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
)

var here pgtest.Machine

func TestMain(m *testing.M) { os.Exit(here.Run(m)) }

// instance is a node with an instance that is fresh from initdb.
type instance struct {
	setup.Planner
	setuptest.Server
}

func newInstance(t *testing.T) *instance {
	i := &instance{}
	i.Server = setuptest.NewServer(t, &here, &i.Builder)
	i.DB = pg.New(i.Layout.Config)
	return i
}

func TestRealOnlyTheLastPrimaryIsGivenToItsService(t *testing.T) {
	i := newInstance(t)
	liveCIB := false
	starts := func(note leaveNote) bool {
		p := &planner{Planner: i.Planner, note: note, liveCIB: liveCIB}
		require.NoError(t, p.startIfLastPrimary(t.Context()))
		return len(p.Steps) > 0
	}
	noted := leaveNote{Params: i.Layout.Parameters(), Timeline: 1, Deleted: true}
	assert.False(t, starts(noted), "no service")
	setuptest.Write(t, i.Root+"/run/systemd/system/any", "")
	setuptest.FakeTool(t, string(i.Systemctl()), "")
	setuptest.Write(t, string(i.Systemctl()),
		"#!/bin/sh\nshift 3\nprintf 'Id=%s\\nEnvironment=PGDATA="+i.Layout.DataDir+"\\n\\n' \"$@\"\n")
	assert.True(t, starts(noted))
	assert.False(t, starts(leaveNote{}), "a former primary")
	assert.False(t, starts(leaveNote{Params: noted.Params, Timeline: 2, Deleted: true}), "an outdated note")
	early := leaveNote{Params: noted.Params, Timeline: 1}
	assert.False(t, starts(early), "the cluster may have gone on without this node")
	liveCIB = true
	assert.True(t, starts(early), "killed just after the deletion")

	i.Layout.StartOpts = "--config-file=" + i.Layout.DataDir + "/" + local.ConfigName
	assert.True(t, starts(noted), "the service reads that file too")

	i.Layout.StartOpts = "-c port=5433"
	assert.False(t, starts(noted), "the service lacks an option")
	i.Layout.StartOpts = ""
	setuptest.Write(t, i.Layout.DataDir+"/standby.signal", "")
	assert.False(t, starts(noted), "a standby")
}

func TestRealASingleServerCommitsAndKeepsWhatIsTheUsers(t *testing.T) {
	i := newInstance(t)
	require.NoError(t, here.Configure(i.Layout.ConfigFile, "synchronous_standby_names = n2"))
	require.NoError(t,
		here.Configure(i.DB.Path(setup.AutoConfigName), "pgsqlms.settings = 'work_mem=5MB'", "work_mem = 5MB"))
	require.NoError(t, (&planner{Planner: i.Planner}).endSynchronous(t.Context()))
	assert.NotContains(t, setuptest.ContentOf(t, i.ResetEdit().Path), "pgsqlms")
	assert.Contains(t, setuptest.ContentOf(t, i.ResetEdit().Path), "work_mem")
	i.Ctl("start")
	require.NoError(t, i.WithStatus(t.Context(), setup.CommitsWait))

	i.CreateRole()
	i.SQL("postgres", "select pg_create_physical_replication_slot(unnest(array['pgsqlms_n2', 'barman']))")
	i.SQL("postgres", "create table pgsqlms.own (); alter table pgsqlms.own owner to "+query.ReplicationRole)
	i.SQL("postgres", query.DropReplicationSQL)
	i.SQL("postgres",
		"drop table pgsqlms.own; do $$ begin assert (select not rolcanlogin from pg_roles where rolname = '"+
			query.ReplicationRole+"'); end $$")
	for range 2 {
		i.SQL("postgres", query.DropReplicationSQL)
	}
	i.SQL("postgres", "create schema pgsqlms; create role "+query.ReplicationRole)
	require.NoError(t, i.WithConn(t.Context(), func(conn *query.Conn) error {
		slots, err := conn.SlotNames(t.Context())
		assert.Equal(t, []string{"barman"}, slots)
		return err
	}))
}

func TestRealTheNoteSaysWhetherTheResourceWasDeleted(t *testing.T) {
	i, p := newInstance(t), leaving(t, crm.StopForLeave("clone", "n1").XML)
	p.DB = i.DB
	tool := setuptest.ContentOf(t, p.Root+"/cibadmin")
	setuptest.Write(t, p.Root+"/cibadmin", tool+`case "$*" in *--delete-all*) exit 1; esac`)
	require.Error(t, p.deleteResource(t.Context()))
	assert.Contains(t, setuptest.ContentOf(t, p.noteFile().Path), `"deleted":false`)
	setuptest.Write(t, p.Root+"/cibadmin", tool)
	require.NoError(t, p.deleteResource(t.Context()))
	assert.Contains(t, setuptest.ContentOf(t, p.noteFile().Path), `"deleted":true`)
}
