//go:build realpg

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/setup/local"
)

func TestRealOnlyTheLastPrimaryIsGivenToItsService(t *testing.T) {
	i := newInstance(t)
	liveCIB := false
	starts := func(note leaveNote) bool {
		p := &leavePlanner{planner: i.planner, note: note, liveCIB: liveCIB}
		require.NoError(t, p.startIfLastPrimary(t.Context()))
		return len(p.Steps) > 0
	}
	noted := leaveNote{Params: i.Layout.Parameters(), Timeline: 1, Deleted: true}
	assert.False(t, starts(noted), "no service")
	write(t, i.Root+"/run/systemd/system/any", "")
	fakeTool(t, string(i.Systemctl()), "")
	write(t, string(i.Systemctl()), "#!/bin/sh\nshift 3\nprintf 'Id=%s\\nEnvironment=PGDATA="+i.Layout.DataDir+"\\n\\n' \"$@\"\n")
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
	write(t, i.Layout.DataDir+"/standby.signal", "")
	assert.False(t, starts(noted), "a standby")
}

func TestRealASingleServerCommitsAndKeepsWhatIsTheUsers(t *testing.T) {
	i := newInstance(t)
	i.append(texts{local.ConfigName: "synchronous_standby_names = n2", autoConfigName: "pgsqlms.settings = 'work_mem=5MB'\nwork_mem = 5MB"})
	require.NoError(t, (&leavePlanner{planner: i.planner}).endSynchronous(t.Context()))
	assert.NotContains(t, contentOf(t, i.resetEdit().Path), "pgsqlms")
	assert.Contains(t, contentOf(t, i.resetEdit().Path), "work_mem")
	i.ctl("start")
	require.NoError(t, i.withStatus(t.Context(), commitsWait))

	i.createRole()
	i.sql("postgres", "select pg_create_physical_replication_slot(unnest(array['pgsqlms_n2', 'barman']))")
	i.sql("postgres", "create table pgsqlms.own (); alter table pgsqlms.own owner to "+query.ReplicationRole)
	i.sql("postgres", query.DropReplicationSQL)
	i.sql("postgres", "drop table pgsqlms.own; do $$ begin assert (select not rolcanlogin from pg_roles where rolname = '"+query.ReplicationRole+"'); end $$")
	for range 2 {
		i.sql("postgres", query.DropReplicationSQL)
	}
	i.sql("postgres", "create schema pgsqlms; create role "+query.ReplicationRole)
	require.NoError(t, i.withConn(t.Context(), func(conn *query.Conn) error {
		slots, err := conn.SlotNames(t.Context())
		assert.Equal(t, []string{"barman"}, slots)
		return err
	}))
}

func TestRealTheNoteSaysWhetherTheResourceWasDeleted(t *testing.T) {
	i, p := newInstance(t), leaving(t, crm.StopForLeave("clone", "n1").XML)
	p.db = i.db
	tool := contentOf(t, p.Root+"/cibadmin")
	write(t, p.Root+"/cibadmin", tool+`case "$*" in *--delete-all*) exit 1; esac`)
	require.Error(t, p.deleteResource(t.Context()))
	assert.Contains(t, contentOf(t, p.noteFile().Path), `"deleted":false`)
	write(t, p.Root+"/cibadmin", tool)
	require.NoError(t, p.deleteResource(t.Context()))
	assert.Contains(t, contentOf(t, p.noteFile().Path), `"deleted":true`)
}
