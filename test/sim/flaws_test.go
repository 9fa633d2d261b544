package sim

import (
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
)

// The first standby loses a library, and would otherwise be promoted. Then the primary is lost.
func TestAStandbyWithAFlawIsPromotedLast(t *testing.T) {
	t.Parallel()
	for name, variant := range map[string]struct {
		switchover bool
		then       func(c *cluster, sound *node)
		alike      bool
	}{
		"the other one is sound": {},
		"after a switchover":     {switchover: true},
		"the sound one has less WAL": {
			then: func(c *cluster, sound *node) { c.postgres.SetLag(sound.Node, time.Second) },
		},
		"both have the flaw": {then: func(c *cluster, sound *node) { c.postgres.RemoveLibrary(sound.Node) }, alike: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := DefaultSetup()
				s.Nodes = 3
				c := newCluster(Plan{Seed: 1, Setup: s}, Brief)
				defer c.world.Close()
				c.start()
				if variant.switchover {
					c.inject(Fault{Kind: Switchover, Target: Primary}, nil)
				}
				c.wait(time.Minute)
				old := c.primary()
				standbys := c.others(old)
				if forecast.IfLost(diagnosis.Of(c.surveyForForecast(t, old)), old.Name).Primary != standbys[0].Name {
					slices.Reverse(standbys)
				}
				c.postgres.RemoveLibrary(standbys[0].Node)
				if variant.then != nil {
					variant.then(c, standbys[1])
				}
				c.wait(20 * time.Second)
				require.Equal(t, old, c.primary())
				f := forecast.IfLost(diagnosis.Of(c.surveyForForecast(t, old)), old.Name)
				old.lose()
				c.world.Run(2 * time.Minute)
				c.result.Timeline = c.world.Entries
				story := c.describe() + "\n" + c.result.Report(math.MaxInt)
				require.Nil(t, c.result.Violation, story)
				require.NotNil(t, c.primary(), story)
				if !variant.alike {
					assert.Equal(t, []string{standbys[1].Name}, f.Candidates, story)
				} else {
					assert.Len(t, f.Candidates, 2, story)
				}
				assert.Contains(t, f.Candidates, c.primary().Name, story)
			})
		})
	}
}
