//go:build lab

package setup

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The rows of an unlogged table last as long as the same node is the primary, and the plans name the table before that
// ends.
func TestUnloggedTable(t *testing.T) {
	c := newCluster(t, lab.Config{NoResources: true})
	for _, n := range c.Nodes() {
		c.run(n.Name,
			`rm -rf /etc/postgresql/$V /var/lib/postgresql/$V; echo 0123456789abcdefghij >/etc/corosync/authkey`)
	}
	const inApp, named = "runuser -u postgres -- psql -qAt -d app -c ", `"app.public.import"`
	c.run("n1", `pg_createcluster --locale C.UTF-8 $V main --start -- --no-sync; sql "create database app"
		`+inApp+`"create unlogged table import (n int primary key); insert into import select generate_series(1, 1000)"`)
	requireRows := func(rows, after string) {
		t.Helper()
		c.await("n1", "pgsqlms status")
		require.Equal(t, rows, c.run("n1", inApp+`"set enable_seqscan = off; select count(*) from import where n > 0"`),
			"after "+after)
		t.Logf("%s rows after %s", rows, after)
	}

	assert.Contains(t, c.run("n1", initDebian), named)
	c.run("n2", "pgsqlms join --yes")
	c.run("n3", "pgsqlms join --yes")
	requireRows("1000", "init")
	assert.NotContains(t, c.run("n1", "pgsqlms check || true"), "recovery_end_command")

	c.setTargetRole("Stopped")
	c.setTargetRole("Started")
	requireRows("1000", "the resource was disabled")

	c.setTargetRole("Stopped")
	c.restartClusters()
	c.setTargetRole("Started")
	requireRows("1000", "the cluster was stopped")

	c.run("n1", "pgsqlms config set max_connections=90 --yes")
	assert.NotContains(t, c.run("n1", "pgsqlms restart --pending --yes"), "unlogged")
	requireRows("1000", "a restart in place")

	assert.Contains(t, c.run("n3", "pgsqlms restart --yes"), "the primary is n1")
	requireRows("1000", "a restart of all nodes")

	for _, command := range []string{"switchover n2", "drill"} {
		assert.Contains(t, c.run("n2", "! pgsqlms "+command+" --yes"), named)
	}
	c.run("n2", "pgsqlms switchover n2 --yes --allow-data-loss")
	c.await("n1", `test -z "$(find /var/lib/postgresql -name 'pgsql_tmp.*')"`)
	c.moveTo("n1") // an empty table is no loss
	requireRows("0", "another node was the primary")

	assert.Contains(t, c.run("n1", `pgsqlms restart --yes | { while read -r line; do
		case $line in *"streams again") break; esac; done
		`+inApp+`"insert into import values (1)"; cat; }`), "so n1 is restarted in place")
	requireRows("1", "a restart whose plan had a switchover")
}

// setTargetRole does what pcs resource disable and enable do, and waits for Pacemaker.
func (c *cluster) setTargetRole(role string) {
	c.t.Helper()
	c.run("n1", "crm_resource --resource pgsqld-clone --meta --set-parameter target-role --parameter-value "+role+
		"; crm_resource --wait")
}

// restartClusters stops Pacemaker and Corosync on all nodes at once, and then starts them again.
func (c *cluster) restartClusters() {
	c.t.Helper()
	for _, do := range []func(context.Context, string) error{c.StopCluster, c.StartCluster} {
		errs := make(chan error, len(c.Nodes()))
		for _, n := range c.Nodes() {
			go func() { errs <- do(c.ctx, n.Name) }()
		}
		for range c.Nodes() {
			require.NoError(c.t, <-errs)
		}
	}
	c.await("n1", "crm_mon -1 | grep -F 'Online: [ n1 n2 n3 ]'")
}
