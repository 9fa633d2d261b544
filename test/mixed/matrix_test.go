//go:build lab && matrix

package mixed

import (
	"testing"

	"github.com/stretchr/testify/require"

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

// thereAndBack gives every node the newest agent and then the other one again. Each mixed state is tried.
func (c *cluster) thereAndBack(try func()) {
	c.t.Helper()
	c.nodeByNode(c.other, newest, try)
	c.nodeByNode(newest, c.other, try)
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
