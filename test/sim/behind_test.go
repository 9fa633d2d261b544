package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// A standby needs more than three minutes for this backlog at this rate.
const (
	backlog  = 400 << 20
	slowRate = 2 << 20
)

// lastStandbyIsBehind has the ways in which commits come to wait for a standby that is far behind. Each begins with a
// primary that writes, and ends with the fault.
var lastStandbyIsBehind = map[string]struct {
	nodes int
	play  func(c *cluster, primary, slow *node)
}{
	"after a failover": {3, func(c *cluster, primary, slow *node) {
		c.leaveBehind(slow)
		primary.lose()
	}},
	"it replays after a failover, and does not connect before": {3, func(c *cluster, primary, slow *node) {
		c.postgres.SetReplayRate(slow.Node, slowRate)
		c.writeBacklog()
		// With equal WAL, the order of the scores would decide, and the slow standby could be the next primary.
		c.postgres.SetLinkRate(slow.Node, slowRate)
		c.postgres.Load(primary.Node, 8*slowRate)
		c.world.Run(time.Second)
		primary.lose()
		c.postgres.SetLinkRate(slow.Node, 0)
	}},
	"it streams, and the other standby is lost": {3, func(c *cluster, primary, slow *node) {
		c.leaveBehind(slow)
		c.others(primary)[1].lose()
	}},
	"it has returned, and the other standby is lost": {3, func(c *cluster, primary, slow *node) {
		slow.lose()
		c.world.Run(20 * time.Second)
		c.leaveBehind(slow)
		slow.givePower()
		c.world.RunUntil(time.Minute, func() bool { return c.streamsFrom(slow, primary) })
		c.others(primary)[1].lose()
	}},
	"one of two nodes is restarted": {2, func(c *cluster, _, slow *node) {
		c.leaveBehind(slow)
		c.postgres.KillPostmaster(slow.Node, 0)
	}},
}

func (n *node) givePower() {
	n.heldOff--
	n.boot()
}

func (c *cluster) writeBacklog() {
	c.postgres.Load(c.primary().Node, backlog)
	c.world.Run(5 * time.Second)
}

func (c *cluster) leaveBehind(n *node) {
	c.postgres.SetLinkRate(n.Node, slowRate)
	c.writeBacklog()
}

// writesAgain reports whether a commit that begins from now on is acknowledged within the guarantee's minute.
func (c *cluster) writesAgain() bool {
	now := c.world.Elapsed()
	return c.world.RunUntil(writesWithin, func() bool { return c.ledger.last.begun > now })
}

func (c *cluster) recordIs(such func(*election.Record) bool) func() bool {
	return func() bool {
		dc := c.pacemaker.DC()
		if dc == nil {
			return false
		}
		r, err := c.recordOn(dc)
		return err == nil && such(&r)
	}
}

func TestCommitsDoNotWaitForAStandbyThatIsFarBehind(t *testing.T) {
	t.Parallel()
	for name, behind := range lastStandbyIsBehind {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startByInit(behind.nodes)
				defer c.world.Close()
				slow := c.others(c.primary())[0]
				behind.play(c, c.primary(), slow)
				require.True(t, c.writesAgain(), c.describe())
				assert.True(t, c.recordIs((*election.Record).Alone)())

				waitsForIt := c.recordIs(func(r *election.Record) bool { return !r.Alone() && r.WaitsFor(slow.Name) })
				require.True(t, c.pollUntil(5*time.Minute, waitsForIt), c.describe())
				assert.False(t, c.pollUntil(time.Minute, c.recordIs((*election.Record).Alone)), "it stays in the list")
				assert.Nil(t, c.result.Violation)
			})
		})
	}
}

func TestStrictCommitsWaitForAStandbyThatIsFarBehind(t *testing.T) {
	t.Parallel()
	for name, behind := range lastStandbyIsBehind {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startStrict(behind.nodes)
				defer c.world.Close()
				behind.play(c, c.primary(), c.others(c.primary())[0])
				assert.False(t, c.writesAgain())
			})
		})
	}
}

// The other standby would be enough.
func TestStrictKeepsAStandbyThatIsFarBehind(t *testing.T) {
	t.Parallel()
	for name, slowDown := range map[string]func(*postgres.Cluster, *machine.Node, uint64){
		"it catches up": (*postgres.Cluster).SetLinkRate,
		"it replays":    (*postgres.Cluster).SetReplayRate,
	} {
		synctest.Test(t, func(t *testing.T) {
			c := startStrict(4)
			defer c.world.Close()
			old := c.primary()
			slow := c.others(old)[2]
			slowDown(c.postgres, slow.Node, slowRate)
			c.writeBacklog()
			old.lose()
			c.world.Run(time.Minute)
			assert.True(t, c.recordIs(func(r *election.Record) bool {
				return r.Node != old.Name && r.WaitsFor(slow.Name)
			})(), name)
		})
	}
}

func startStrict(nodes int) *cluster {
	plan := Plan{Seed: 1, Setup: DefaultSetup()}
	plan.Setup.Nodes, plan.Setup.List, plan.Setup.Sync = nodes, "", metadata.SyncStrict
	c := newCluster(plan, Brief)
	c.start()
	c.world.Run(30 * time.Second)
	return c
}

// The primary is lost while it goes on alone, or afterwards. All other nodes run, and none of them has the last
// commits.
func TestAStandbyThatWasLeftBehindIsNotPromotedWithLess(t *testing.T) {
	t.Parallel()
	for name, behind := range lastStandbyIsBehind {
		for _, after := range []time.Duration{0, 2 * time.Second, 10 * time.Second} {
			t.Run(name+"/"+after.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := startByInit(behind.nodes)
					defer c.world.Close()
					behind.play(c, c.primary(), c.others(c.primary())[0])
					require.True(t, c.world.RunUntil(writesWithin, c.recordIs((*election.Record).Alone)), c.describe())
					c.world.Run(after)
					last := c.primary()
					last.lose()
					for _, n := range c.others(last) {
						c.postgres.SetLinkRate(n.Node, 0)
						c.postgres.SetReplayRate(n.Node, 0)
						if n.heldOff > 0 {
							n.givePower()
						}
					}
					c.world.Run(time.Minute)
					last.givePower()
					assert.True(t, c.world.RunUntil(5*time.Minute, c.anyWritable) && c.writesAgain(), c.describe())
					assert.Nil(t, c.result.Violation)
				})
			})
		}
	}
}

// Commits that wait for a standby hold the writers back, which is what synchronous replication is for.
func TestABurstOfWritesChangesNoList(t *testing.T) {
	t.Parallel()
	for name, burst := range map[string]struct{ nodes, slow int }{
		"the only standby is slow": {2, 1},
		"one of two is slow":       {3, 1},
		"both are slow":            {3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startByInit(burst.nodes)
				defer c.world.Close()
				for _, n := range c.others(c.primary())[:burst.slow] {
					c.postgres.SetLinkRate(n.Node, slowRate)
				}
				before, err := c.recordOn(c.pacemaker.DC())
				require.NoError(t, err)
				c.writeBacklog()
				c.world.Run(2 * time.Minute)
				assert.True(t, c.recordIs(func(r *election.Record) bool { return r.Version() == before.Version() })())
			})
		})
	}
}

// A standby that has caught up within seconds has never left the list, so the new primary can be replaced all the time.
func TestAShortCatchUpAfterAFailoverChangesNoList(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startByInit(3)
		defer c.world.Close()
		old := c.primary()
		c.postgres.SetLinkRate(c.others(old)[0].Node, 15*slowRate)
		c.writeBacklog()
		old.lose()
		assert.False(t, c.pollUntil(time.Minute, c.recordIs((*election.Record).Alone)))
		assert.NotEqual(t, old, c.ledger.last.node)
	})
}
