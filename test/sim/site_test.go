package sim

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// A cluster becomes a standby site, and the active one again. It loses no commit, also if a node boots meanwhile, and a
// later failover works. A standby that is down during the takeover must not go on following the other site.
func TestAStandbySiteTakesOver(t *testing.T) {
	t.Parallel()
	for seed := range timings(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			setup := DefaultSetup()
			setup.HostList = seed%2 == 0
			if seed%3 > 0 {
				setup.List, setup.Sync = "", []string{"strict", "prefer"}[seed%3-1]
			}
			away := []time.Duration{10 * time.Second, 2 * time.Minute}[seed/2%2]
			r := Play(t, Plan{Seed: seed, Setup: setup, Faults: []Fault{
				{When: Trigger{Calm: true}, Kind: SiteFollow},
				{When: Trigger{Delay: 30 * time.Second}, Kind: StopNode, Target: Standby, For: away, Choice: seed},
				{When: Trigger{Delay: 90 * time.Second}, Kind: AbortTransition, Target: DC},
				{Kind: SitePromote},
				{When: Trigger{Delay: 90 * time.Second}, Kind: PowerLoss, Target: Primary, For: time.Minute},
			}}, Actions)
			report := r.Report(math.MaxInt)
			require.Nil(t, r.Violation, report)
			assert.Equal(t, 1, r.Takeovers)
			assert.Contains(t, report, "acknowledges commits on timeline 13")
			assert.NotRegexp(t, `(?s)is a standby site.*(votes:|no node is promoted).*COMMAND pgsqlms site promote`,
				report)
		})
	}
}

// The sites share an archive, and this one boots again after its loss. Any other unknown timeline is that of a lost
// node.
func TestALostSiteThatKnowsOfTheTakeoverPromotesNoNode(t *testing.T) {
	t.Parallel()
	for skipped, promotes := range map[wal.Timeline]bool{10: false, 9: true} {
		sabotage(t, DefaultSetup(), func(c *cluster) {
			old := c.primary()
			own, end := c.postgres.History(old.Node), c.postgres.End(old.Node)
			for _, n := range c.nodes {
				n.PowerOff()
				c.postgres.DeliverHistory(n.Node, own.After(own.Timeline+skipped+1, end.LSN))
			}
			for _, n := range c.nodes {
				n.boot()
			}
			assert.Equal(t, promotes, c.pollUntil(10*time.Minute, func() bool { return c.primary() != nil }),
				"%d skipped: %s", skipped, c.describe())
		})
	}
}
