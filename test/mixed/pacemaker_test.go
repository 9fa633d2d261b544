//go:build lab && matrix

package mixed

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// The system is upgraded from Debian 12 to 13, and Pacemaker from 2.1 to 3.0, on one node after the other, the
// primary's last. PostgreSQL stays the same. In between the nodes change roles, and one is lost.
func TestPacemakerIsUpgradedNodeByNode(t *testing.T) {
	agent, err := filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	c := newCluster(t, newest, lab.Config{Agent: agent, Suite: "bookworm"}, 4)
	tree, err := lab.UpgradedTree(c.ctx, "bookworm", "trixie", func(line string) { t.Log(line) })
	require.NoError(t, err)
	upgraded := map[string]bool{}
	upgrade := func(node string) {
		c.play(scenario.Scenario{
			Name:   "upgrade of the system of " + node,
			Inject: func(ctx context.Context, _ *scenario.Play) error { return c.UpgradeNode(ctx, node, tree) },
		})
		upgraded[node] = true
		version, err := c.Run(c.ctx, node, "pacemakerd", "--version")
		require.NoError(t, err)
		t.Logf("%s has %s", node, version)
	}
	standby := func(is bool) string {
		primary, err := c.Primary(c.ctx)
		require.NoError(t, err)
		for _, n := range c.Nodes() {
			if n.Name != primary && upgraded[n.Name] == is {
				return n.Name
			}
		}
		require.Fail(t, "no such standby")
		return ""
	}

	upgrade(standby(false))
	old, err := c.Primary(c.ctx)
	require.NoError(t, err)
	c.play(scenario.Switchover(standby(true)))
	c.play(scenario.Switchover(old))
	c.play(scenario.KillNode())
	c.forgetFailures()

	if primary, err := c.Primary(c.ctx); err == nil && upgraded[primary] {
		c.play(scenario.Switchover(standby(false)))
	}
	upgrade(standby(false))
	c.play(scenario.Switchover(standby(true)))
	// One of the newer ones is lost: the last of the older ones could not join the two that are left
	// (docs/upgrades.md).
	c.play(scenario.KillNode())
	c.forgetFailures()

	for _, n := range c.Nodes() {
		if primary, err := c.Primary(c.ctx); !upgraded[n.Name] {
			require.NoError(t, err)
			if primary == n.Name {
				c.play(scenario.Switchover(standby(true)))
			}
			upgrade(n.Name)
		}
	}
	c.play(scenario.Switchover(""))
}
