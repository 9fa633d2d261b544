package sim

import "slices"

// outsideModel are the faults that the fault model of docs/dev/invariants.md rules out: disks keep what was flushed,
// and fencing works.
var outsideModel = []Kind{DamagedWAL, FencingLies}

// withinModel returns what comes of a failed plan without the faults outside the model. If that has no violation, the
// failure needs them. play is Play for a plan.
func withinModel(failed Result, play func(Plan) Result) Result {
	plan := failed.Plan
	if !slices.ContainsFunc(plan.Faults, func(f Fault) bool { return slices.Contains(outsideModel, f.Kind) }) {
		return failed
	}
	return play(plan.withinModel())
}

// withinModel returns the plan without those faults.
func (p Plan) withinModel() Plan {
	p.Faults = slices.Clone(p.Faults)
	for at := len(p.Faults) - 1; at >= 0; at-- {
		switch kind := p.Faults[at].Kind; {
		case kind == DamagedWAL: // its crash is within the model
			p.Faults[at].Kind = Crash
		case slices.Contains(outsideModel, kind):
			p.Faults = without(p.Faults, at, 1)
		}
	}
	return p
}
