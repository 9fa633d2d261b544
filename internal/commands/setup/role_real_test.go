//go:build realpg

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
)

func TestRealOnlyANewRoleIsTakenOutOfTheLog(t *testing.T) {
	i := newInstance(t)
	i.login.user, i.Layout.Major = query.ReplicationRole, here.Major
	i.overwrite(texts{i.Layout.HBAFile: "local all all trust\n"})
	i.append(texts{local.ConfigName: "log_statement = all\npgaudit.log = 'read'"})
	i.Ctl("start")
	for _, want := range [][]string{{"none", "none"}, {"all", "read"}} {
		i.CreateRole()
		conn, err := i.DB.ConnectRemote(t.Context(), i.loginAt(i.Root, pg.Conninfo{}))
		require.NoError(t, err)
		rows, err := conn.Rows(t.Context(), "SELECT current_setting('log_statement'), current_setting('pgaudit.log')",
			2)
		require.NoError(t, err)
		assert.Equal(t, want, rows[0])
		snapshot, err := settings.Read(t.Context(), conn)
		require.NoError(t, err)
		assert.Equal(t, "all", snapshot.Describe("log_statement"), "the server's value")
		conn.Close()
		i.SQL("postgres", "ALTER ROLE "+query.ReplicationRole+" IN DATABASE postgres RESET ALL")
	}
	assert.NotContains(t, setuptest.ContentOf(t, i.Root+"/log"), "SET idle_session_timeout",
		"the startup message has it")
}

func TestRealTheRoleGetsBackTheRightsOfARepair(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	i.CreateRole()
	i.Node = "n1"
	i.SQL("postgres", "revoke execute on function pg_stat_file(text, boolean) from "+query.ReplicationRole)
	for _, steps := range []int{1, 0} {
		p := &initPlanner{Planner: i.Planner}
		require.NoError(t, p.finishRole(t.Context(), "n1"))
		require.Len(t, p.Steps, steps)
		for _, step := range p.Steps {
			require.NoError(t, step.Do(t.Context(), nil))
		}
	}
}
