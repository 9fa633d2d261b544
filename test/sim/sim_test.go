package sim

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fixedSeeds are played by every run of the tests, from 1 on. They take about a minute of CPU time.
const fixedSeeds = 150

func TestFixedSeeds(t *testing.T) {
	var total Counts
	for seed := uint64(1); seed <= fixedSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := Play(t, NewPlan(seed), Brief)
			total.Add(r.Counts)
			if r.Violation != nil {
				t.Error(Shrink(r, func(p Plan) Result { return Play(t, p, Brief) }).Report(reportLines))
			}
		})
	}
	t.Logf("%+v", total)
}

func TestASeedReplaysExactly(t *testing.T) {
	digests := map[uint64]bool{}
	for seed := uint64(1); seed <= 3; seed++ {
		first, second := Play(t, NewPlan(seed), Brief), Play(t, NewPlan(seed), Brief)
		require.Equal(t, first.Report(math.MaxInt), second.Report(math.MaxInt), "seed %d", seed)
		assert.Equal(t, first.Digest, second.Digest, "seed %d", seed)
		logged := Play(t, NewPlan(seed), Actions)
		assert.Equal(t, first.Digest, logged.Digest, "seed %d, with the agent's log", seed)
		assert.Equal(t, logged.Report(math.MaxInt), Play(t, NewPlan(seed), Actions).Report(math.MaxInt), "seed %d, the log", seed)
		digests[first.Digest] = true
	}
	assert.Len(t, digests, 3)
}

func TestShrinkKeepsTheFaultsThatMatter(t *testing.T) {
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
