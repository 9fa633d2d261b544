package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
)

// A wrongly fenced primary is restarted while it is cut off, and its successor is lost. Then it joins the third node,
// which knows of that successor, but can say so only if Pacemaker runs there.
func TestOnlyAQuorumWithoutPacemakerLosesASuccessorsCommits(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.List, setup.Sync, setup.NoQuorumFreeze, setup.AfterCrash = "", metadata.SyncStrict, true,
		metadata.AfterCrashFailover
	for _, onlyCorosync := range []bool{true, false} {
		assert.Empty(t, sabotage(t, setup, func(c *cluster) {
			old := c.nodes[0]
			c.world.OnCall, c.fencingEarly = c.onCall, time.Hour
			mend := isolatePrimary(c)
			last := c.ledger.last
			assert.NotEqual(t, old.Name, last.node.Name)

			c.postgres.KillPostmaster(old.Node, 0)
			if onlyCorosync {
				for _, n := range c.others(old) {
					c.pacemaker.StopPacemaker(n.Node)
				}
			}
			c.world.Run(time.Minute)
			last.node.PowerOff()
			mend()
			c.world.Run(time.Minute)

			assert.Equal(t, onlyCorosync, old.server.writable(), c.describe())
			if old.server.writable() {
				assert.False(t, old.server.holds(last.Commit))
				c.expectCommitsOn(old, c.world.Elapsed())
			}
		}))
	}
}

func TestAQuorumWithoutPacemakerExcusesNoCommitThatAMemberHolds(t *testing.T) {
	t.Parallel()
	sabotage(t, DefaultSetup(), func(c *cluster) {
		d := c.ledger.last
		c.promotedWhileFenced = []fencedPromotion{{at: d.acknowledged + time.Second, corosyncQuorum: true}}
		assert.True(t, c.excusedByCorosyncQuorum(d))
		c.promotedWhileFenced[0].joined = []*node{d.node}
		assert.False(t, c.excusedByCorosyncQuorum(d))
	})
}
