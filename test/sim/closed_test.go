package sim

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The primary crashes with damaged WAL, and only n3 has the last commits. It is closed, and may not be the primary. The election
// waits for two minutes without further attempts, until the administrator follows the advice.
func TestACalmWaitForAClosedStandby(t *testing.T) {
	for remedy, change := range map[string]func(*Setup){
		"removes the delay": func(*Setup) {},
		"removes the ban":   func(s *Setup) { s.Unequal, s.Ranks.Banned = Unequal{}, []string{"n3"} },
	} {
		t.Run(remedy, func(t *testing.T) {
			plan, err := ReadPlan("testdata/only-a-closed-delayed-standby-has-the-wal.json")
			require.NoError(t, err)
			change(&plan.Setup)
			for range 50 { // n3 is closed only with some timings
				r := Play(t, plan, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				if report := r.Report(math.MaxInt); strings.Contains(report, "the administrator "+remedy) {
					assert.Less(t, strings.Count(report, "schedules promote"), 6, report)
					assert.Zero(t, r.Excused)
					return
				}
				plan.Seed++
			}
			t.Error("no timing has led to that wait")
		})
	}
}
