package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// Only n2 has the last commits when it is lost with the primary. With five nodes the others keep their quorum.
func TestWithoutTheGuardACommitIsLost(t *testing.T) {
	t.Parallel()
	for guard, lost := range map[string]bool{"true": false, "false": true} {
		setup := DefaultSetup()
		setup.Nodes, setup.List, setup.SyncGuard = 5, "ANY 1 (n1, n2, n3, n4, n5)", guard
		found := sabotage(t, setup, func(c *cluster) {
			c.cut(&split{side: c.nodes[:2], other: c.nodes[2:], data: true, corosync: true})
			c.world.Run(time.Minute)
		})
		assert.Equal(t, lost, found == CommitLost, "sync_guard=%s: %q", guard, found)
	}
}

// Pacemaker sees only Corosync on the primary's node. That is the agent's fault if it has reported a stop.
func TestAWrongReportOfAStopIsNoOmittedFencing(t *testing.T) {
	t.Parallel()
	for _, reported := range []bool{false, true} {
		sabotage(t, DefaultSetup(), func(c *cluster) {
			old := c.primary()
			if reported {
				c.checkAction(pacemaker.Result{Node: old.Node, Task: scheduler.Stop, Code: ocf.Success})
			}
			for _, n := range c.nodes {
				c.noteAbandoned(n)
				c.pacemaker.KillCorosync(n.Node)
			}
			c.world.Run(10 * time.Second)
			c.pacemaker.Start(old.Node)
			c.runUntil(time.Minute, func() bool { return c.pacemaker.StopPacemaker(old.Node) }) // before it has joined
			for _, n := range c.others(old) {
				c.pacemaker.Start(n.Node)
			}
			c.pollUntil(time.Minute, func() bool { return c.pacemaker.DC() != nil && c.pacemaker.Idle() })
			c.noteUnfenced(c.others(old)[0])
			assert.Equal(t, !reported, old.liedAt != never, "reported: %t", reported)
		})
	}
}

// sabotage does to a healthy cluster what no plan does, and returns the check that has failed.
func sabotage(t *testing.T, setup Setup, spoil func(*cluster)) (failed Check) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(Plan{Seed: 1, Setup: setup}, Brief)
		defer c.world.Close()
		c.start()
		c.world.Run(5 * time.Second)
		require.Nil(t, c.result.Violation)
		if spoil(c); c.result.Violation != nil {
			failed = c.result.Violation.Check
		}
		c.result.Timeline = c.world.Entries
		t.Log(c.result.Report(reportLines))
	})
	return failed
}

// initSetup returns a cluster that init has made, with a fence device.
func initSetup(nodes int) Setup {
	setup := DefaultSetup().asInitMakesIt(machine.NewRand(1, "init"))
	setup.Nodes = nodes
	return setup
}

// banPromotions keeps all nodes from being promoted, by a constraint of which the checks know nothing.
func (c *cluster) banPromotions() { c.pacemaker.BanSite(c.console(), true) }
