package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// Each check has to be able to fail.

// Only n2 has the last commits when it is lost with the primary. With five nodes the others keep their quorum.
func TestWithoutTheGuardACommitIsLost(t *testing.T) {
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

func TestChecksFail(t *testing.T) {
	asynchronous := DefaultSetup()
	asynchronous.List = ""
	for check, spoil := range map[Check]func(*cluster){
		TwoPrimaries: func(c *cluster) {
			c.postgres.PromoteByHand(c.nodes[1].Node)
			c.world.Run(10 * time.Second)
		},
		NoPrimary: func(c *cluster) {
			for _, n := range c.nodes {
				c.pacemaker.Ban(c.console(), "ban-"+n.Name, n.Node, time.Time{})
			}
			c.expectPrimary()
		},
		NotRecovered: func(c *cluster) {
			c.cut(&split{side: c.nodes[:2], other: c.nodes[2:], data: true})
			c.expectRecovery()
		},
		StillHeld: func(c *cluster) {
			c.pacemaker.Ban(c.console(), "left-over", c.nodes[1].Node, c.console().Now())
			c.world.Run(time.Second)
			c.expectRecovery()
		},
		HealthyStopped: func(c *cluster) {
			c.checkAction(pacemaker.Result{Node: c.nodes[0].Node, Task: scheduler.Monitor, Interval: time.Second, Code: ocf.ErrGeneric})
		},
	} {
		assert.Equal(t, check, sabotage(t, asynchronous, spoil))
	}
}

// Pacemaker sees only Corosync on the primary's node. That is the agent's fault if it has reported a stop.
func TestAWrongReportOfAStopIsNoOmittedFencing(t *testing.T) {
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
	})
	return failed
}
