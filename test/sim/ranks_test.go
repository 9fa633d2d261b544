package sim

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestCatchUp loses the primary while one standby lags. Whichever that is, n2 must be the next primary.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	for name, ranks := range map[string]Ranks{
		"banned": {Banned: []string{"n3"}}, "priority": {Priority: map[string]int{"n2": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			fetched := 0
			for seed := uint64(1); seed <= 6; seed++ {
				setup := DefaultSetup()
				setup.Ranks = ranks
				r := Play(t, Plan{Seed: seed, Setup: setup, Faults: []Fault{
					{When: Trigger{Calm: true}, Kind: Lag, Target: Standby, Choice: seed, For: 10 * time.Second},
					{When: Trigger{Delay: 2 * time.Second}, Kind: PowerLoss, Target: Primary, For: time.Minute},
				}}, Actions)
				report := r.Report(math.MaxInt)
				require.Nil(t, r.Violation, report)
				assert.Regexp(t, `n2 +acknowledges commits on timeline 3`, report)
				assert.Equal(t, 1, r.Failovers, "no failback")
				assert.Less(t, r.LongestGap, 15*time.Second)
				if strings.Contains(report, "n2 to fetch WAL from n3") {
					fetched++
				}
			}
			assert.NotZero(t, fetched)
		})
	}
}
