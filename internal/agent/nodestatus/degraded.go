package nodestatus

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// A failure of the agent's own connection says nothing about PostgreSQL's health. Somebody may remove the socket,
// mistype pghost, require a password or drop a role; clients notice nothing, and must not. So a running instance that
// cannot be queried keeps its role. The administrator is warned while all is well, because a later start or promotion
// has less information.

// degradedFeatureSet is that of Pacemaker 2.0.5, the first to treat a monitor's degraded results as successful.
var degradedFeatureSet = []int{3, 6, 1}

// IsDegraded reports whether code is one of the two degraded results.
func IsDegraded(code ocf.ExitCode) bool { return code == ocf.Degraded || code == ocf.DegradedPromoted }

// Degrade turns the result of a healthy instance into the degraded one, with why as its reason, if Pacemaker accepts
// that without a recovery. Any other result is returned as it is.
//
// Only one monitor does so for each reason, which Pacemaker keeps showing until a cleanup. If the last result were
// degraded when another node becomes the DC, that would wait in vain for the monitor to be cancelled, and the next
// promotion would be a minute late.
func (r *Reporter) Degrade(code ocf.ExitCode, why *ocf.Error) (ocf.ExitCode, error) {
	if !r.Req.Recurring() || !action.VersionAtLeast(r.Req.FeatureSet(), degradedFeatureSet) ||
		r.State.Get().DegradedReason == why.Name {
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
	r.State.Update(func(m *State) { m.DegradedReason = why.Name })
	return reason.Refuse(why)
}

// ResetDegraded lets the next reason be reported by Degrade, even if it is the same as the last one.
func (r *Reporter) ResetDegraded() {
	r.State.Update(func(m *State) { m.DegradedReason = "" })
}
