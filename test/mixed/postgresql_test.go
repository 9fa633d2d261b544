//go:build lab && matrix

package mixed

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// A cluster of the PostgreSQL in PGSQLMS_BINDIR is made by init and join, and changes its primary under writes. Then
// adopt has the standbys rebuilt, from data that has an outdated function, as it has after pg_upgrade.
func TestClusterOfAnotherPostgreSQL(t *testing.T) {
	agent, err := filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	c := newCluster(t, newest, lab.Config{Agent: agent, Init: true, Disks: true}, 1)
	run := func(node string, argv ...string) string {
		out, err := c.Run(c.ctx, node, argv...)
		require.NoError(t, err)
		return out
	}
	sql := func(node, text string) string {
		out, err := c.SQL(c.ctx, node, text)
		require.NoError(t, err)
		return out
	}
	t.Log(sql("n1", "select version()"))
	for _, n := range c.Nodes() {
		t.Log(run(n.Name, "pgsqlms", "check"))
	}

	failover := c.play(scenario.KillNode())
	require.NotEqual(t, failover.Before, failover.After)
	require.Empty(t, failover.Repaired, "the agent repairs the old primary")
	c.forgetFailures()
	c.switchover("n1")

	const body = "select prosrc from pg_proc where proname = 'configuration_files'"
	want := sql("n1", body)
	sql("n1", strings.Replace(query.FilesFunctionSQL, "AS $$", "AS $$ /* outdated */", 1))
	require.NotEqual(t, want, sql("n1", body))
	run("n1", "pcs", "resource", "disable", lab.CloneResource)
	run("n1", "crm_resource", "--wait")
	t.Log(run("n1", "pgsqlms", "adopt", "--yes"))
	for _, n := range c.Nodes() {
		require.Equal(t, want, sql(n.Name, body), n.Name)
	}
}
