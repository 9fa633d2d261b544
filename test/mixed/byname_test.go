//go:build lab && matrix

package mixed

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/released"
	"pgsqlms/test/scenario"
)

// In a cluster that the init of 0.4.0 has made, the standbys stream through the virtual IP, and its fifth failure bans
// it for good. It is upgraded with a failover in each mix. After one more init, clients write again however often the
// address is removed.
func TestASecondInitEndsTheDependenceOnTheVirtualIP(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, released.Build(t.Context(), released.Fourth, file))
	c := newCluster(t, "the agent of "+released.Fourth, lab.Config{Agent: file, Init: true}, 4)
	for left := len(c.Nodes()); left > 0; left-- {
		c.exchange(c.with(c.other), newest)
		if left > 1 {
			c.play(scenario.KillNode())
			c.forgetFailures()
		}
	}

	const warning = "is the virtual IP, so commits stop"
	for _, n := range c.Nodes() {
		require.Equal(t, []string{c.VIP()}, c.hostsOn(n.Name), "nothing changes unless it is asked for")
		require.Contains(t, c.checkOn(n.Name), warning)
	}
	c.secondInit()
	for _, n := range c.Nodes() {
		others := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name == n.Name })
		require.ElementsMatch(t, others, c.hostsOn(n.Name))
		require.NotContains(t, c.checkOn(n.Name), warning)
		said, err := c.Run(c.ctx, n.Name, c.Agent(), "init", "--dry-run")
		require.NoError(t, err)
		require.Contains(t, said, "nothing to do")
	}

	const migrationThreshold = 5
	for range migrationThreshold {
		require.Less(t, c.play(c.addressRemoval()).Gap.Length(), time.Minute)
	}
}

// secondInit runs init on the primary's node while clients write, and wants that nothing is restarted.
func (c *cluster) secondInit() {
	c.t.Helper()
	require.NoError(c.t, c.WaitWhole(c.ctx))
	node, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	before := c.look()
	result := c.play(scenario.Scenario{
		Name: "a second init",
		Inject: func(ctx context.Context, _ *scenario.Play) error {
			said, err := c.Run(ctx, node, c.Agent(), "init", "--yes")
			c.t.Log(said)
			return err
		},
	})
	require.Equal(c.t, before, c.look())
	require.Less(c.t, result.Gap.Length(), 3*time.Second, "a standby connects again at once")
}

// addressRemoval takes the virtual IP from its interface, as systemd-networkd does when it restarts.
func (c *cluster) addressRemoval() scenario.Scenario {
	return scenario.Scenario{
		Name:   "removal of the virtual IP",
		Inject: func(ctx context.Context, p *scenario.Play) error { return c.RemoveVIP(ctx, p.Primary) },
	}
}

// hostsOn returns the hosts in the primary_conninfo of a node's server.
func (c *cluster) hostsOn(node string) []string {
	c.t.Helper()
	hosts, err := c.SQL(c.ctx, node, `select substring(current_setting('primary_conninfo') from 'host=(\S+)')`)
	require.NoError(c.t, err)
	return strings.Split(strings.TrimSpace(hosts), ",")
}

// checkOn returns what check finds on a node, whatever its exit code.
func (c *cluster) checkOn(node string) string {
	c.t.Helper()
	said, err := c.Run(c.ctx, node, "sh", "-c", c.Agent()+" check --output json || true")
	require.NoError(c.t, err)
	require.Contains(c.t, said, "application_name")
	return said
}
