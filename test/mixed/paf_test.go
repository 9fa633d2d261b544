//go:build lab && matrix

package mixed

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

const (
	paf = "PAF"
	// notInPAF are the parameters that "Back to PAF" in the manual turns off, and later deletes.
	notInPAF    = "sync slots repair pause_restore_command"
	deleteOwn   = "for name in " + notInPAF + "; do crm_resource -r " + lab.Resource + " -d $name; done"
	standbyList = "select current_setting('synchronous_standby_names')"
	// managed shows the list, the number of slots, and their limit.
	managed = standbyList + " || '|' || count(*) || '|' || current_setting('max_slot_wal_keep_size') " +
		"from pg_replication_slots"
)

// From PAF and back to it, whose elections wait for nobody. The user's list of standbys stays.
func TestFromPAFAndBack(t *testing.T) {
	c := newPAF(t, nil, 5)
	own := c.sql("n1", standbyList)
	c.nodeByNode(paf, newest, c.survivesBesidePAF)
	c.awaitOnAll("select count(*) from pg_replication_slots", "2")
	c.requireOnAll(standbyList, own)
	c.turnOffWhatPAFLacks()
	c.nodeByNode(newest, paf, c.survivesBesidePAF)
	c.requireOnAll(standbyList, own)
}

// The manual's migration, one node at a time. Replication becomes synchronous with the last node. After the way back,
// a second migration keeps it asynchronous.
func TestFromAsynchronousPAFAndBack(t *testing.T) {
	c := newPAF(t, map[string]string{"synchronous_standby_names": ""}, 3)
	c.migrate("")
	c.awaitOnAll(standbyList+" like 'ANY 1 %'", "t")

	c.turnOffWhatPAFLacks()
	c.inMaintenance("all nodes get PAF", func() {
		for _, n := range c.Nodes() {
			c.install(n.Name, paf)
			c.sql(n.Name, "alter system reset max_slot_wal_keep_size")
			c.sql(n.Name, "select pg_reload_conf()")
		}
		c.sh("n1", deleteOwn+"; crm_attribute --type crm_config --name pgsqlms-"+lab.Resource+" --delete")
	})

	c.migrate("crm_resource -r " + lab.Resource + " -p sync -v false")
	c.requireOnAll(standbyList, "")
}

// survivesBesidePAF loses the primary only when the standbys have replayed its first checkpoint. Until then PAF votes
// with the timeline before, and the failover waits for the lost node, as the manual says.
func (c *cluster) survivesBesidePAF() {
	c.t.Helper()
	primary := c.switchBothWays()
	c.sql(primary, "checkpoint")
	end := c.sql(primary, "select pg_current_wal_lsn()")
	c.awaitOnAll("select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '"+end+"'", "t")
	c.losePrimary(primary)
}

// newPAF is a cluster with PAF on all nodes, and further settings of PostgreSQL.
func newPAF(t *testing.T, settings map[string]string, states int) *cluster {
	ops := lab.RecommendedOps(lab.AgentPAF)
	for i := range ops {
		if ops[i].Interval > 0 {
			// shorter, so that each exchange sees some; and with time, as each starts thirty programs
			ops[i].Interval, ops[i].Timeout = ops[i].Interval/3, 30*time.Second
		}
	}
	// A lost node stays off until it is repaired: PAF cannot start a crashed primary as a standby, and has it fenced
	// again.
	return newCluster(t, paf, lab.Config{Agent: lab.AgentPAF, Ops: ops, FenceReboot: -1, PGConf: settings}, states)
}

// migrate gives one node after the other the newest agent, and runs a script before the last one. It wants nothing
// managed until then, and slots afterwards.
func (c *cluster) migrate(beforeLast string) {
	for left := len(c.Nodes()); left > 0; left-- {
		c.requireOnAll(managed, "|0|-1")
		node := c.with(paf)
		c.inMaintenance(node+" leaves PAF", func() {
			if left == 1 {
				c.sh(node, beforeLast)
			}
			c.install(node, newest)
		})
	}
	c.awaitOnAll("select count(*) from pg_replication_slots", "2")
}

// inMaintenance is unnoticed in maintenance mode, whose end must restart nothing either.
func (c *cluster) inMaintenance(name string, do func()) {
	const mode = "crm_attribute --name maintenance-mode --update %t; crm_resource --wait"
	c.unnoticed(name, func() {
		c.sh("n1", fmt.Sprintf(mode, true))
		do()
		c.sh("n1", fmt.Sprintf(mode, false))
	})
}

// turnOffWhatPAFLacks is the step of "Back to PAF" in the manual.
func (c *cluster) turnOffWhatPAFLacks() {
	c.unnoticed("what PAF lacks is turned off", func() {
		c.sh("n1", "for name in "+notInPAF+"; do crm_resource -r "+lab.Resource+" -p $name -v false; done; "+
			"crm_resource --wait")
		for _, n := range c.Nodes() {
			c.sql(n.Name, "alter system reset primary_slot_name")
			c.sql(n.Name, "select pg_reload_conf()")
		}
		c.awaitOnAll("select count(*) from pg_replication_slots where active", "0")
		for _, n := range c.Nodes() {
			c.sql(n.Name, "select pg_drop_replication_slot(slot_name) from pg_replication_slots")
		}
	})
}

func (c *cluster) requireOnAll(sql, want string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		require.Equal(c.t, want, c.sql(n.Name, sql), "on %s: %s", n.Name, sql)
	}
}

func (c *cluster) awaitOnAll(sql, want string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.awaitSQL(n.Name, sql, want)
	}
}

// nodeByNode exchanges the agent on all nodes. Each mixed state is tried.
func (c *cluster) nodeByNode(from, to string, try func()) {
	c.t.Helper()
	for left := len(c.Nodes()); left > 0; left-- {
		c.primaryHas(from)
		c.exchange(c.with(from), to)
		if left > 1 {
			try()
		}
	}
}

// primaryHas moves the promoted role to a node with this agent, so that the primary's is exchanged last.
func (c *cluster) primaryHas(agent string) {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	if c.has[primary] != agent {
		c.switchover(c.with(agent))
	}
}

func (c *cluster) sql(node, statement string) string {
	c.t.Helper()
	out, err := c.SQL(c.ctx, node, statement)
	require.NoError(c.t, err)
	return out
}

func (c *cluster) awaitSQL(node, query, want string) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, lab.HangLimit, 200*time.Millisecond, func(ctx context.Context) error {
		found, err := c.SQL(ctx, node, query)
		if err == nil && found != want {
			err = fmt.Errorf("on %s, %s: found %q, expected %q", node, query, found, want)
		}
		return err
	}))
}
