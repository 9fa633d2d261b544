//go:build lab

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// A node without data and configuration joins a cluster that was set up by hand, and whose other nodes stay as they
// are.
func TestJoinOfAClusterMadeByHand(t *testing.T) {
	c := newCluster(t, lab.Config{Sync: true})
	c.requireIdempotent("n2", "pgsqlms join --yes")

	c.run("n3", "crm_standby --update on")
	c.await("n3", "! pgrep -x postgres")
	c.refused("n3", "pgsqlms join --yes", "standby mode")
	c.run("n3", "rm -rf /etc/postgresql/$V /var/lib/postgresql/$V; crm_standby --update off")
	c.await("n1", "crm_mon -1 --output-as=xml | grep -q '<failure .*n3'; crm_resource --wait")
	assert.Contains(t, c.run("n3", "pgsqlms join --yes"), "keep Pacemaker from starting")
	require.NoError(t, c.WaitWhole(c.ctx))
	assert.NotContains(t, c.run("n3", "cibadmin --query --scope constraints"), "join")

	c.await("n3", "pgsqlms switchover --dry-run n3")
	c.run("n3", "pgsqlms switchover --yes n3")
	require.NoError(t, c.WaitWhole(c.ctx))
}

// init completes a cluster that was set up by hand, and restarts nothing. The primary can move between two runs.
func TestInitCompletesAClusterMadeByHand(t *testing.T) {
	c := newCluster(t, lab.Config{Sync: true, Ops: lab.RecommendedOps(lab.AgentPAF)})
	const complete = "echo made-up >/root/password; pgsqlms init --yes --password-file /root/password"
	const roles = `sql "select string_agg(usename, ',' order by application_name) from pg_stat_replication"`
	before := c.run("n1", starts)
	assert.Contains(t, c.run("n1", complete), "pgsqlms init, on n2 and n3")
	assert.Contains(t, c.run("n2", complete), "pgsqlms init, on n3")
	require.Equal(t, before, c.run("n1", starts))
	c.moveTo("n3")
	assert.Equal(t, "replicator,replicator", c.run("n3", roles), "n3 does not admit the new role yet")

	before = c.run("n1", starts)
	assert.Contains(t, c.run("n3", complete), "again on n1 and n2")
	c.run("n1", complete)
	assert.Contains(t, c.run("n2", complete), "only after its join")
	c.await("n3", "[ $("+roles+") = pgsqlms_replicator,pgsqlms_replicator ]")
	require.Equal(t, before, c.run("n1", starts))
	for _, n := range c.Nodes() {
		c.await(n.Name, "pgsqlms check | grep ', 0 warnings,'")
		c.requireIdempotent(n.Name, "pgsqlms init --yes")
	}
	c.moveTo("n1")
}
