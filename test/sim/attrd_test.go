package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

// No probe follows a restart of attrd alone.
func TestEachNodePublishesItsVersionAfterARestartOfAttrd(t *testing.T) {
	t.Parallel()
	for _, sync := range []string{"", metadata.SyncPrefer} {
		synctest.Test(t, func(*testing.T) {
			plan := Plan{Seed: 1, Setup: DefaultSetup()}
			plan.Setup.Sync, plan.Setup.List = sync, ""
			c := newCluster(plan, Brief)
			defer c.world.Close()
			c.start()
			for _, n := range c.nodes {
				c.world.Run(10 * time.Second)
				c.pacemaker.KillAttrd(n.Node)
			}
			c.world.Run(timing.VerifyInterval + 15*time.Second)
			for _, n := range c.nodes {
				assert.NotEmpty(t, c.pacemaker.Private(c.console(), n.Node, crm.VersionAttribute(c.resource)),
					"%s with sync=%s", n.Name, sync)
			}
		})
	}
}

// A candidate whose attrd hangs bans itself from the promoted role. It can be promoted once the DC takes that ban for
// expired.
func TestAPrimaryRemovesItsOwnBan(t *testing.T) {
	t.Parallel()
	assert.Empty(t, sabotage(t, DefaultSetup(), func(c *cluster) {
		primary := c.primary()
		c.pacemaker.Ban(primary.Node, crm.PromotionBanID(c.clone, primary.Name), primary.Node,
			primary.Now().Add(-time.Minute))
		assert.True(t, c.runUntil(time.Second, func() bool { return c.held() != "" }))
		assert.True(t, c.runUntil(2*time.Minute, func() bool { return c.held() == "" }))
		assert.Same(t, primary, c.primary())
	}))
}
