package sim

import (
	"flag"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

var fetchSeeds = flag.Uint64("fetch-seeds", 4, "the timings of each cluster in TestAnInterruptedFetchLosesNothing")

// confirmedElsewhere are clusters in which the last commits may be only where no node can be promoted.
var confirmedElsewhere = map[string]func(*Setup){
	"banned":  func(s *Setup) { s.Ranks.Banned = []string{"n3"} },
	"delayed": func(s *Setup) { s.Unequal = Unequal{Delayed: "n3", Delay: 20 * time.Second} },
	"banned upstream": func(s *Setup) {
		s.List, s.Sync, s.Ranks.Banned, s.Upstreams = "", metadata.SyncStrict, []string{"n3"}, []string{"", "n3", ""}
	},
	"delayed upstream": func(s *Setup) {
		s.Unequal, s.Upstreams = Unequal{Delayed: "n3", Delay: 20 * time.Second}, []string{"", "n3", ""}
	},
	"outsider and banned": func(s *Setup) {
		s.Outsider, s.List, s.Ranks.Banned = true, "ANY 1 (n1, n3, "+postgres.OutsiderName+")", []string{"n3"}
	},
	"outsider and priority": func(s *Setup) {
		s.Outsider, s.List, s.Ranks.Priority = true, "ANY 1 (n1, n2, n3, "+postgres.OutsiderName+")", map[string]int{
			"n2": 1,
		}
	},
}

// A standby falls behind, the primary is lost, and another fault hits the promotion that has to fetch WAL.
func TestAnInterruptedFetchLosesNothing(t *testing.T) {
	t.Parallel()
	fetched := 0
	for name, change := range confirmedElsewhere {
		t.Run(name, func(t *testing.T) {
			for seed := range *fetchSeeds {
				setup, r := DefaultSetup(), machine.NewRand(seed, name)
				setup.CommitEvery = 400 * time.Millisecond
				change(&setup)
				result := Play(t, Plan{Seed: seed, Setup: setup, Faults: interruptedFetch(r)}, Actions)
				assert.Nil(t, result.Violation, result.Report(reportLines))
				if strings.Contains(result.Report(math.MaxInt), "to fetch WAL from") {
					fetched++
				}
			}
		})
	}
	assert.NotZero(t, fetched)
}

func interruptedFetch(r *machine.Rand) []Fault {
	behind := machine.Pick(r, ReplicationCut, ReplicationCut, Lag)
	second := machine.Pick(r, PowerLoss, Crash, KillAgent, ReplicationCut, Blackout, ArchiveCut)
	return []Fault{
		{When: Trigger{Calm: true}, Kind: behind, Target: Standby, For: 6 * time.Second, Choice: r.Uint64()},
		{When: Trigger{Delay: 3 * time.Second}, Kind: machine.Pick(r, AbortTransition, Crash), Target: Standby,
			Choice: r.Uint64()},
		{When: Trigger{Delay: r.Between(0, 3*time.Second)}, Kind: PowerLoss, Target: Primary, For: 2 * time.Minute},
		{
			When: Trigger{Process: metadata.Promote, Nth: 1 + r.IntN(45)}, Kind: second,
			Target: machine.Pick(r, Caller, Standby), For: r.Between(0, 15*time.Second), Choice: r.Uint64(),
		},
	}
}
