package faults

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestAPlanHangsOnItsSeedAlone(t *testing.T) {
	different := 0
	for seed := range uint64(200) {
		assert.Equal(t, Draw(seed), Draw(seed))
		if Draw(seed).String() != Draw(seed+1).String() {
			different++
		}
	}
	assert.Greater(t, different, 190)
}

// The plan of a seed must not change by accident: somebody may want to play a failure of last month again. When it
// changes on purpose, this changes with it.
func TestThePlanOfASeed(t *testing.T) {
	assert.Equal(t, "sync; reboot 3s, fencing 2s, 2 writers more; 0.0 s: kill-backend of the primary; "+
		"12.2 s: write-wal of the primary, 64; 13.9 s: stop-postmaster of standby 1, for 36 s", Draw(7).String())
}

func TestEverythingIsDrawn(t *testing.T) {
	kinds, modes, steps := map[string]int{}, map[Mode]int{}, map[int]int{}
	for seed := range uint64(3000) {
		p := Draw(seed)
		modes[p.Mode]++
		steps[len(p.Steps)]++
		for i, s := range p.Steps {
			kinds[s.Kind]++
			if i > 0 {
				assert.GreaterOrEqual(t, s.At, p.Steps[i-1].At)
			}
		}
		assert.Less(t, p.length(), 2*time.Minute)
	}
	for _, d := range draws {
		assert.Positive(t, kinds[d.kind], d.kind)
	}
	assert.Len(t, kinds, len(draws))
	assert.Positive(t, modes[Sync])
	assert.Positive(t, modes[Async])
	assert.Len(t, steps, 3)
}

func TestDrawsStayInTheirBounds(t *testing.T) {
	byKind := map[string]draw{}
	for _, d := range draws {
		byKind[d.kind] = d
	}
	for seed := range uint64(2000) {
		for _, s := range Draw(seed).Steps {
			d := byKind[s.Kind]
			assert.Contains(t, d.targets, s.Target)
			assert.GreaterOrEqual(t, s.Length, time.Duration(d.length.from)*time.Second)
			assert.LessOrEqual(t, s.Length, time.Duration(d.length.to)*time.Second)
			assert.GreaterOrEqual(t, s.Amount, d.amount.from)
			assert.LessOrEqual(t, s.Amount, d.amount.to)
		}
	}
}

func TestOverlappingPlans(t *testing.T) {
	kinds := map[string]bool{}
	for seed := range uint64(2000) {
		p := DrawOverlapping(seed)
		assert.Equal(t, p, DrawOverlapping(seed))
		assert.Contains(t, []int{2, 3, 4}, len(p.Steps))
		assert.Positive(t, effects[p.Steps[0].Kind].starts, p)
		assert.LessOrEqual(t, p.length(), time.Minute)
		for i, s := range p.Steps {
			kinds[s.Kind] = true
			if i > 0 && s.Kind != stepSecondLoss { // which waits for its moment
				assert.Less(t, s.At, p.Steps[i-1].At+p.Steps[i-1].reach(), p)
			}
		}
	}
	assert.Len(t, kinds, len(effects))
}

func TestNoStepNeedsAnAddressThatIsNotThere(t *testing.T) {
	for seed := range uint64(200) {
		for _, s := range DrawOverlapping(seed).withoutAddress().Steps {
			assert.NotContains(t, []string{stepRemoveAddress, stepLoseLink, stepDeadSwitch}, s.Kind)
		}
	}
}

func TestSomePlansAimAtThePromotion(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(1000) {
		p := DrawOverlapping(seed)
		last := p.Steps[len(p.Steps)-1]
		for what, is := range map[string]bool{
			"cascade": p.Cascade, "checkpointers": p.BusyCheckpointers, "second loss": last.Kind == stepSecondLoss,
		} {
			if is {
				seen[what]++
				assert.Contains(t, lossMoments, p.Steps[0].Kind, p)
			}
		}
		seen[p.Steps[0].Kind]++
		assert.False(t, p.kept(2).Cascade, "the only standby has no other to stream from")
	}
	for _, what := range []string{
		"cascade", "checkpointers", "second loss", stepLossInBulk, stepLossAtSegment, stepLossInRecord,
	} {
		assert.Greater(t, seen[what], 70, what)
	}
}
