package sim

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/tiers"
)

// timings returns how many seeds a test plays for one order of events: all in the full tier, and otherwise a
// quarter.
func timings(all uint64) uint64 {
	if tiers.Full() {
		return all
	}
	return (all + 2) / 4
}

// TestFixedSeeds plays the seeds up to 150 in the full tier, and otherwise some of them, most made by init.
func TestFixedSeeds(t *testing.T) {
	t.Parallel()
	s := searcher{first: 1, runs: 150, wanted: func(seed uint64) bool {
		return tiers.Full() || seed <= 12 || seed <= 100 && NewPlan(seed).Setup.Init
	}}
	s.run(t)
	assert.Greater(t, s.counts.Failovers, s.played)
}

func TestASeedReplaysExactly(t *testing.T) {
	t.Parallel()
	digests := map[uint64]bool{}
	for seed := uint64(1); seed <= timings(3); seed++ {
		first, second := Play(t, NewPlan(seed), Brief), Play(t, NewPlan(seed), Brief)
		require.Equal(t, first.Report(math.MaxInt), second.Report(math.MaxInt), "seed %d", seed)
		assert.Equal(t, first.Digest, second.Digest, "seed %d", seed)
		logged := Play(t, NewPlan(seed), Actions)
		assert.Equal(t, first.Digest, logged.Digest, "seed %d, with the agent's log", seed)
		assert.Equal(t, logged.Report(math.MaxInt), Play(t, NewPlan(seed), Actions).Report(math.MaxInt),
			"seed %d, the log", seed)
		digests[first.Digest] = true
	}
	digests[Play(t, Plan{Setup: DefaultSetup()}, Brief).Digest] = true
	assert.Len(t, digests, int(timings(3))+1)
}

func TestShrinkKeepsTheFaultsThatMatter(t *testing.T) {
	t.Parallel()
	plan := Plan{}
	for choice := range uint64(20) {
		plan.Faults = append(plan.Faults, Fault{Choice: choice})
	}
	play := func(p Plan) Result {
		r, seen := Result{Plan: p}, 0
		for _, f := range p.Faults {
			if r.Injected++; f.Choice == 3 || f.Choice == 11 {
				seen++
			}
			if seen == 2 {
				r.Violation = &Violation{Check: CommitLost}
				return r
			}
		}
		r.Violation = &Violation{Check: NoPrimary}
		return r
	}
	assert.Equal(t, []Fault{{Choice: 3}, {Choice: 11}}, Shrink(play(plan), play).Plan.Faults)
}
