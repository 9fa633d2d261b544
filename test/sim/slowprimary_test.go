package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// Commits wait until a voter has asked the new primary. An overloaded server, or its name service, may take seconds for
// each connection.
func TestAVoterFollowsAPrimaryThatAnswersSlowly(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		hostList, killsFollower bool
		answer, within          time.Duration
	}{
		"the follower waits longer": {false, false, 2 * time.Second, 15 * time.Second},
		"also with a host list":     {true, false, 1200 * time.Millisecond, 20 * time.Second},
		"a monitor waits longer":    {false, true, 2 * time.Second, 40 * time.Second},
	} {
		synctest.Test(t, func(*testing.T) {
			plan := Plan{Seed: 1, Setup: DefaultSetup()}
			plan.Setup.HostList = want.hostList
			c := newCluster(plan, Brief)
			defer c.world.Close()
			c.start()
			c.world.Run(15 * time.Second)
			c.world.OnCall = func(call machine.Call) time.Duration {
				if want.killsFollower {
					c.killFollower(call)
				}
				if (call.Name == "AskPrimary" || call.Name == "FirstServer") && call.Detail != "" {
					// which is the other server's name
					return want.answer
				}
				return 0
			}
			old := c.primary()
			old.lose()
			assert.True(t, c.world.RunUntil(want.within, func() bool { return c.ledger.last.node != old }), name)
		})
	}
}

// A standby creates the other standby's slot up to a minute after the primary has, and may be promoted before.
func TestAStandbyFollowsANewPrimaryThatLacksItsSlot(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		killsFollower  bool
		answer, within time.Duration
	}{
		"at once":              {false, 0, 9 * time.Second},
		"on slow machines":     {false, 1600 * time.Millisecond, 40 * time.Second},
		"without the follower": {true, 1600 * time.Millisecond, time.Minute},
	} {
		synctest.Test(t, func(*testing.T) {
			c := startByInit(3)
			defer c.world.Close()
			old := c.primary()
			for _, n := range c.others(old) {
				c.postgres.DropSlots(n.Node)
			}
			c.world.OnCall = func(call machine.Call) time.Duration {
				if want.killsFollower {
					c.killFollower(call)
				}
				if call.Name == "AskPrimary" && call.Detail != "" || call.Name == "MemberSlots" {
					return want.answer
				}
				return 0
			}
			old.lose()
			assert.True(t, c.world.RunUntil(want.within, func() bool { return c.ledger.last.node != old }), name)
			assert.True(t, c.world.RunUntil(time.Minute, func() bool {
				return c.postgres.SlotCount(c.primary().Node) > 0
			}), name)
		})
	}
}

// killFollower kills the calling process if it is a voter's follower, so that the monitors have to do its work.
func (c *cluster) killFollower(call machine.Call) {
	if call.Process.Name == string(background.FollowNewPrimary) {
		c.world.After(0, call.Process.Kill)
	}
}

// startByInit returns a cluster as init makes it, whose standbys stream by their slots.
func startByInit(nodes int) *cluster {
	c := newCluster(Plan{Seed: 1, Setup: initSetup(nodes)}, Brief)
	c.start()
	c.world.Run(30 * time.Second)
	return c
}

// Each program takes about a second, so a monitor has too little time to empty the list.
func TestTheLastOfTwoSlowNodesGoesOnAlone(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(c *cluster, primary, standby *node){
		"a failover": func(_ *cluster, primary, _ *node) {
			primary.lose()
		},
		"a handover": func(c *cluster, primary, _ *node) {
			primary.heldStandby++
			c.pacemaker.SetStandby(c.console(), primary.Node, true)
		},
		"a restart of a primary that was alone": func(c *cluster, primary, standby *node) {
			standby.lose()
			for range 2 { // the first crash ends in a restart in place
				c.world.Run(time.Minute)
				c.postgres.KillPostmaster(primary.Node, 0)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := startByInit(2)
			defer c.world.Close()
			primary, before := c.primary(), c.ledger.last.Position.Timeline
			standby := c.others(primary)[0]
			primary.Slowdown, standby.Slowdown = 70, 70
			fault(c, primary, standby)
			assert.True(t, c.world.RunUntil(3*time.Minute, func() bool {
				return c.ledger.last.Position.Timeline > before
			}), name)
		})
	}
}

func TestASlowPrimaryHastensTheCheckpointForARepair(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startByInit(3)
		defer c.world.Close()
		requested := false
		c.world.OnCall = func(call machine.Call) time.Duration {
			requested = requested || call.Name == "RequestCheckpoint"
			if call.Name == "PrivateOfAll" && call.Detail == crm.CheckpointAttribute(c.resource) {
				return 2 * time.Second
			}
			return 0
		}
		c.divergePrimary()
		assert.True(t, c.world.RunUntil(time.Minute, func() bool { return requested }), c.describe())
	})
}

func TestTheCheckpointIsHastenedWhileARepairIsPlanned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startByInit(3)
		defer c.world.Close()
		var banned time.Duration // when the repair's first step ends
		requested := false
		c.world.OnCall = func(call machine.Call) time.Duration {
			requested = requested || call.Name == "RequestCheckpoint"
			if call.Name != "BanForRejoin" {
				return 0
			}
			banned = c.world.Elapsed() + 3*time.Second
			return 3 * time.Second
		}
		c.divergePrimary()
		assert.True(t, c.world.RunUntil(time.Minute, func() bool { return requested && banned > 0 }), c.describe())
		assert.Less(t, c.world.Elapsed(), banned)
	})
}

// divergePrimary makes the primary lose its power with WAL that it has not sent. It boots that node after the failover,
// and returns it.
func (c *cluster) divergePrimary() *node {
	old := c.primary()
	mend := c.cut(&split{side: []*node{old}, other: c.others(old), data: true})
	c.postgres.Load(old.Node, 1<<20)
	c.world.Run(time.Second)
	old.PowerOff()
	mend()
	c.world.RunUntil(time.Minute, func() bool { return c.ledger.last.node != old })
	old.boot()
	return old
}

// An election in a monitor would abort the transition, and could make Pacemaker start the resource anew on another
// node.
func TestNoNodeIsNominatedWhileASlowResourceStarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startByInit(3)
		defer c.world.Close()
		c.pacemaker.DelayPromotion(3 * time.Minute)
		c.primary().heldStandby++
		c.pacemaker.SetStandby(c.console(), c.primary().Node, true)
		assert.True(t, c.world.RunUntil(time.Minute, c.pacemaker.StartsSlowResource))
		c.world.Run(10 * time.Second)
		changes := 0
		c.world.OnCall = func(call machine.Call) time.Duration {
			if call.Name == "SetScore" || call.Name == "Probe" {
				changes++
			}
			return 0
		}
		c.world.Run(2 * time.Minute)
		assert.Zero(t, changes)
		assert.True(t, c.world.RunUntil(time.Minute, c.anyWritable), c.describe())
	})
}

// Pacemaker restarts the only candidate, and then waits for a change.
func TestARefusedPromotionIsRepeatedWithinTheMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startByInit(2)
		defer c.world.Close()
		restarted := false
		c.world.OnCall = func(call machine.Call) time.Duration {
			restarted = restarted || call.Process.Name == metadata.Stop
			if call.Process.Name == metadata.Promote && call.Name == "Connect" && !restarted {
				return time.Minute
			}
			return 0
		}
		old := c.primary()
		old.lose()
		assert.True(t, c.world.RunUntil(time.Minute, func() bool { return restarted }))
		assert.True(t, c.world.RunUntil(writesWithin, func() bool { return c.ledger.last.node != old }), c.describe())
	})
}
