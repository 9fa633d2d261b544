package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// The candidate refuses its promotion, is restarted, and streams from the old primary again. So does the other standby
// once it has taken back its vote. Neither may wait for wal_receiver_timeout.
func TestAFailoverFollowsSoonWhenAFencedPrimaryLosesPower(t *testing.T) {
	t.Parallel()
	setup := DefaultSetup()
	setup.NoQuorumFreeze = true
	for _, early := range []time.Duration{3 * time.Second, 10 * time.Second, 20 * time.Second} {
		assert.Empty(t, sabotage(t, setup, func(c *cluster) {
			c.world.Run(30 * time.Second)
			old := c.primary()
			old.heldOff++
			c.world.OnCall, c.fencingEarly = c.onCall, early
			c.cut(&split{side: []*node{old}, other: c.others(old), corosync: true})
			replaced := func() bool { return c.ledger.last.node != old }
			assert.True(t, c.world.RunUntil(time.Minute, func() bool { return !old.On() }))
			assert.False(t, replaced(), "%s early: the promotion is refused", early)
			assert.True(t, c.world.RunUntil(20*time.Second, replaced), "%s early: %s", early, c.describe())
		}))
	}
}
