package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestAViolationNeedsAFaultIfItDisappearsWithoutIt(t *testing.T) {
	t.Parallel()
	plan := Plan{Faults: []Fault{{Kind: FencingLies}, {Kind: PowerLoss}, {Kind: DamagedWAL}, {Kind: FencingLies}}}
	for cause, stays := range map[Kind]bool{FencingLies: false, DamagedWAL: false, PowerLoss: true, Crash: true} {
		within := withinModel(Result{Plan: plan, Violation: &Violation{Check: CommitLost}}, func(p Plan) (r Result) {
			if slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == cause }) {
				r.Violation = &Violation{Check: NoPrimary}
			}
			return r
		})
		assert.Equal(t, stays, within.Violation != nil, cause)
	}
	assert.Equal(t, DamagedWAL, plan.Faults[2].Kind, "the seed's own plan stays")

	failed := Result{Plan: Plan{Faults: []Fault{{Kind: LostDisks}}}, Violation: &Violation{Check: CommitLost}}
	assert.Equal(t, failed, withinModel(failed, func(Plan) Result { return Result{} }))
}

func TestOnlyASearchCountsASeedApart(t *testing.T) {
	t.Parallel()
	search, fixed := &searcher{excuses: true, began: time.Now()}, &searcher{began: time.Now()}
	for _, s := range []*searcher{search, fixed} {
		s.add(1, outcome{})
		s.add(2, outcome{Report: "an example: ", Outside: true})
	}
	assert.Equal(t, []uint64{2}, search.outside)
	assert.False(t, search.over())
	assert.Equal(t, 1, fixed.failed)
	search.add(3, outcome{Report: "an example: "})
	assert.Equal(t, 1, search.failed)
}
