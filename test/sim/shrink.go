package sim

import "slices"

// Shrink returns the result of a plan with as few of the faults as still violate the same check. play is Play for a
// plan.
//
// Without a fault all later ones meet the cluster at other moments, and a narrow window may be missed. So the result
// may keep faults that matter for their timing alone.
func Shrink(failed Result, play func(Plan) Result) Result {
	try := func(faults []Fault) bool {
		plan := failed.Plan
		plan.Faults = faults
		r := play(plan)
		same := r.Violation != nil && r.Violation.Check == failed.Violation.Check
		if same {
			failed = r
		}
		return same
	}
	// The first fault that was not injected may matter: without it the run goes on to end the others.
	failed.Plan.Faults = failed.Plan.Faults[:min(failed.Injected+1, len(failed.Plan.Faults))]
	for before := -1; before != len(failed.Plan.Faults); {
		before = len(failed.Plan.Faults)
		for size := max(1, before/2); size > 0; size /= 2 {
			for at := 0; at+size <= len(failed.Plan.Faults); {
				if !try(without(failed.Plan.Faults, at, size)) {
					at += size
				}
			}
		}
	}
	return failed
}

// without leaves some faults out. If one of them began an episode, the next one does.
func without(faults []Fault, at, count int) []Fault {
	rest := slices.Delete(slices.Clone(faults), at, at+count)
	if at < len(rest) && slices.ContainsFunc(faults[at:at+count], func(f Fault) bool { return f.When.Calm }) {
		rest[at].When.Calm = true
	}
	return rest
}
