package nodestatus

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// The agent's own way in is not PostgreSQL's health. Somebody may remove its socket, mistype
// pghost, ask for a password, drop a role: clients notice nothing, and must not. So an instance that
// runs and cannot be asked keeps its role, by what needs no answer from it, and the administrator is told
// while all is well, as a later start or promotion has less to go by.

// degradedSince is the feature set of Pacemaker 2.0.5, the first to take the degraded results
// of a monitor for good ones.
var degradedSince = []int{3, 6, 1}

func IsDegraded(code ocf.ExitCode) bool { return code == ocf.Degraded || code == ocf.DegradedPromoted }

// Degrade shows what is the matter with an instance that does what it should: with the monitor's
// result, where Pacemaker takes that without a recovery, and in the node's status. why is left
// out of any result but the two of an instance that runs.
//
// One monitor alone says so for each trouble. Pacemaker keeps showing its reason until a cleanup. If the last result
// were degraded when another node becomes the coordinator, that one would wait in vain for the monitor to be
// cancelled, and the promotion after it would come a minute late.
func (ns *Reporter) Degrade(code ocf.ExitCode, why *ocf.Error) (ocf.ExitCode, error) {
	if !ns.req.Recurring() || !action.VersionAtLeast(ns.req.FeatureSet(), degradedSince) || ns.state.Get().DegradedReason == why.Name {
		return code, nil
	}
	switch code {
	case ocf.Success:
		why.Code = ocf.Degraded
	case ocf.RunningPromoted:
		why.Code = ocf.DegradedPromoted
	default:
		return code, nil
	}
	ns.state.Update(func(m *State) { m.DegradedReason = why.Name })
	return reason.Refuse(why)
}

// ResetDegraded lets the next trouble be shown by a monitor's result, also if it is the same as the last one.
func (ns *Reporter) ResetDegraded() {
	ns.state.Update(func(m *State) { m.DegradedReason = "" })
}
