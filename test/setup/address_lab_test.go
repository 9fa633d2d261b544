//go:build lab

package setup

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// writesWithinAMinute waits until the client commits through the virtual IP.
func (c *cluster) writesWithinAMinute() {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, time.Minute, 300*time.Millisecond, func(ctx context.Context) error {
		return c.RunOnClient(ctx, "psql", "host="+c.VIP()+" user=postgres connect_timeout=2", "-c",
			"create table if not exists t(); insert into t default values")
	}))
}

// primaryAndTimeline tells of every switchover, also of one there and back.
func (c *cluster) primaryAndTimeline() (node, timeline string) {
	c.t.Helper()
	node, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	return node, c.run(node, `sql "select left(pg_walfile_name(pg_current_wal_lsn()), 8)"`)
}

// starts prints what changes with each start, stop and promotion of a resource.
const starts = `crm_resource --wait; cibadmin -Q -o status | grep -E 'operation="(start|stop|promote)"' | grep ` +
	`-o ' call-id="[0-9]*"'`

// The steps build on each other, because a cluster takes longer to make than they do.
func TestTheVirtualIPComesBackByItself(t *testing.T) {
	c := newCluster(t, lab.Config{Init: true, ClientNetwork: true})
	each := func(do func(context.Context, string) error, nodes ...string) {
		for _, node := range nodes {
			require.NoError(t, do(c.ctx, node))
		}
	}
	links := func(state string) func(context.Context, string) error {
		return func(ctx context.Context, node string) error {
			_, err := c.Run(ctx, node, "ip", "link", "set", lab.ClientInterface, state)
			return err
		}
	}
	const stopped, noFailures = "crm_resource --locate -r pgsqld-ip 2>&1 | grep 'NOT running'", "! cibadmin -Q -o status | grep fail-count-pgsqld-ip"

	t.Log("a second init completes the address, and restarts nothing")
	c.run("n1", `cibadmin --delete-all --force --xpath '//*[@id="pgsqld-ip-failure-timeout" or @id="pgsqld-ip-needs-link"]'
		cibadmin --modify --xml-text '<rsc_order id="pgsqld-ip-after-demote" kind="Mandatory"/>'
		cibadmin --modify --xml-text '<op id="pgsqld-ip-monitor-2s" interval="10s"/>'`)
	before := c.run("n1", starts)
	c.run("n1", "pgsqlms check | grep 'pgsqld-ip lacks'; pgsqlms init --yes; ! pgsqlms check | grep 'pgsqld-ip lacks'")
	require.Equal(t, before, c.run("n1", starts))
	c.requireIdempotent("n1", "pgsqlms init --yes")
	first, timeline := c.primaryAndTimeline()
	requireNoSwitchover := func() {
		node, now := c.primaryAndTimeline()
		require.Equal(t, []string{first, timeline}, []string{node, now})
	}

	t.Log("a removed address returns, and its failure expires")
	c.run(first, `cibadmin --query --xpath '//primitive[@id="pgsqld-ip"]//op[@interval="2s"]'`)
	require.NoError(t, c.RemoveVIP(c.ctx, first))
	removed := time.Now()
	c.writesWithinAMinute()
	t.Logf("the client wrote again after %.1f s", time.Since(removed).Seconds())
	c.await(first, noFailures)
	requireNoSwitchover()

	t.Log("a dead switch moves nothing, although the primary is the first to lose its link, and the last to regain it")
	for _, fault := range [][2]func(context.Context, string) error{
		{c.CutClientLink, c.HealClientLink}, {links("down"), links("up")},
	} {
		each(fault[0], "n1", "n2", "n3")
		c.await(first, stopped)
		each(fault[1], "n3", "n2", "n1")
		c.writesWithinAMinute()
		requireNoSwitchover()
	}

	t.Log("the primary moves to the one node with a link, and stays there")
	each(c.CutClientLink, "n1", "n2")
	c.writesWithinAMinute()
	first, timeline = c.primaryAndTimeline()
	require.Equal(t, "n3", first)
	c.await(first, noFailures)
	status, _ := c.try(first, "pgsqlms status")
	require.Equal(t, 2, strings.Count(status, "pgsqld-ip-link is down"), status)
	requireNoSwitchover()

	t.Log("a failover does not wait for a link")
	c.await(first,
		`[ $(sql "select count(*) from pg_stat_replication where sync_state <> 'async'") = 2 ]; crm_resource --wait`)
	require.NoError(t, c.CutClientLink(c.ctx, first))
	require.NoError(t, c.KillNode(c.ctx, first))
	c.await("n1", "crm_resource --locate -r pgsqld-clone | grep -E 'n[12] (Promoted|Master)'")
	each(c.HealClientLink, "n1", "n2", "n3")
	c.writesWithinAMinute()
}
