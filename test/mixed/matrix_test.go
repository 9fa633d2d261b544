//go:build lab && matrix

package mixed

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/released"
	"pgsqlms/test/scenario"
)

// An upgrade from each release and the way back, one node after the other, the primary's last. In every state the
// nodes change roles, a node is lost, PostgreSQL is killed, and an election waits for a vote.
func TestUpgradeAndDowngrade(t *testing.T) {
	versions, err := released.Versions(t.Context())
	require.NoError(t, err)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			c := newOlder(t, version, 5)
			c.thereAndBack(func() {
				c.survives()
				c.play(scenario.KillPostgres())
				c.forgetFailures()
				c.allTell()
				c.waits()
			})
		})
	}
}

// The same from PAF and back to it, whose elections wait for nobody.
func TestFromPAFAndBack(t *testing.T) {
	ops := lab.RecommendedOps(lab.AgentPAF)
	for i := range ops {
		if ops[i].Interval > 0 {
			// shorter, so that each exchange sees some; and with time, as each starts thirty programs
			ops[i].Interval, ops[i].Timeout = ops[i].Interval/3, 30*time.Second
		}
	}
	// A lost node stays off until it is repaired: PAF cannot start a crashed primary as a standby, and has it fenced
	// again.
	c := newCluster(t, "PAF", lab.Config{Agent: lab.AgentPAF, Ops: ops, FenceReboot: -1}, 5)
	c.thereAndBack(c.survives)
}

// thereAndBack gives every node the newest agent and then the other one again. Each mixed state is tried.
func (c *cluster) thereAndBack(try func()) {
	c.t.Helper()
	for _, way := range []struct{ from, to string }{{c.other, newest}, {newest, c.other}} {
		for left := len(c.Nodes()); left > 0; left-- {
			c.primaryHas(way.from)
			c.exchange(c.with(way.from), way.to)
			if left > 1 {
				try()
			}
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
