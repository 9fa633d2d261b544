//go:build lab

package pages

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// n2 becomes the primary of the quick start's cluster, then a single server, and outlives the others.
func TestLeaveOnHosts(t *testing.T) {
	r := newHosts(t, "l", lab.HostsInstalled)
	c := r.quickStart()
	r.giveRole("n2")
	require.NoError(t, r.await([]string{"ready", "primary n2", "idle"}))

	r.expect(step{words: []string{"n1"}, script: "pgsqlms leave --yes", code: 1}, "n1 is not the primary")
	_, lost := c.during("an interrupted leave, and the way back", func() {
		r.killLeaveAt("n2", "wait until Pacemaker has stopped")
		require.NoError(t, r.await([]string{"stopped n1 n2 n3", "idle"}))
		r.expect(step{words: []string{"n1"}, script: "pgsqlms leave --dry-run", code: 1},
			"pcs constraint delete pgsqlms-leave-")
		r.as("n1", blockUnder(read(t, "docs/leave.md"), "The way back"))
		require.NoError(t, r.await([]string{"ready", "primary n2", "idle"}))
	})
	assert.Empty(t, lost)

	_, lost = c.during("a leave that is interrupted twice, and a new cluster", func() {
		r.killLeaveAt("n2", "wait until Pacemaker has stopped")
		r.killLeaveAt("n2", "turn synchronous replication off")
		r.expect(step{words: []string{"n2"}, script: "pgsqlms leave --yes --output json | grep outcome"}, `"done"`)
		c.write()
		r.expect(step{words: []string{"n2"}, script: "pgsqlms leave --yes"}, "nothing to do")
		r.as("n1", "pgsqlms leave --yes")
		r.as("n3", "pgsqlms leave --yes")
		r.as("n2", "pcs cluster enable; pcs cluster start --wait")
		r.as("n2", "systemctl disable --now pgsqlms-pgsqld-ip; pgsqlms init --yes --virtual-ip 192.0.2.10 --clients "+
			"192.0.2.0/24")
		require.NoError(t, r.run(step{words: []string{"n1", "n3"}, script: "pgsqlms join --yes --discard-data"}))
		require.NoError(t, r.await([]string{"ready", "primary n2", "idle"}))
	})
	assert.Empty(t, lost)

	r.sqlOn("n2", "create unlogged table cache as select 1")
	gap, lost := c.during("leave", func() { r.perform(task{"leave.md", "Leave pgsqlms"}) })
	assert.Empty(t, lost)
	assert.Less(t, gap, time.Minute)
	assert.Equal(t, "1", r.sqlOn("n2", "select count(*) from cache"))
	assert.Empty(t, r.sqlOn("n2",
		"select slot_name from pg_replication_slots union select rolname from pg_roles where rolname ~ 'pgsqlms'"))
	for _, n := range r.Nodes() {
		assert.Empty(t, r.output(n.Name, "apt-mark showhold; find /etc -name 'pgsqlms*.conf'; pgrep -x sbd || true; "+
			"sed -n /pgsqlms/p ~postgres/.pgpass "+r.PGConf()+"/*.conf"), n.Name)
	}

	for _, node := range []string{"n1", "n3"} {
		require.NoError(t, r.KillNode(r.ctx, node))
	}
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	_, err := c.AwaitAck(ctx, time.Now().Add(20*time.Second)) // a watchdog would have fired by then
	require.NoError(t, err)
	resets, err := r.Fencings()
	require.NoError(t, err)
	assert.Empty(t, resets)

	require.NoError(t, r.KillNode(r.ctx, "n2"))
	require.NoError(t, r.Boot(r.ctx, "n2"))
	assert.Equal(t, "n2", c.write())
	c.assertAllKept()
	r.as(lab.Client, "PGPASSWORD="+password+" psql -h "+r.VIP()+" -U shop -c 'insert into orders values (1)'")
}

// killLeaveAt runs pgsqlms leave, and kills it when it begins a step. The step's text appears twice, first in the plan.
func (r *reader) killLeaveAt(node, text string) {
	r.killAt(node, "pgsqlms leave --yes", text, 2)
}
