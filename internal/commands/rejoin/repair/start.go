package repair

import "pgsqlms/internal/commands/shared/survey"

// NeedsStart reports whether only its failures keep this node's instance stopped, although a start may succeed now.
// That is so if the primary has what the data need, or if there is no primary: the election may wait for this node's
// vote, even if it has diverged.
func NeedsStart(f Situation) bool {
	name := f.Resource.Name
	member, _ := f.State.Node(f.Node)
	switch {
	case !f.Stopped() || !f.State.IsBannedByFailures(name, f.Node):
		return false
	case f.DataDirState.Unfinished || f.Damaged() || f.CIB.HasRejoin(f.Resource.Clone, f.Node):
		return false
	case !f.State.Settled() || f.State.Maintenance || !survey.RunsResources(member) || len(f.State.UnderWay(name)) > 0:
		return false
	case f.Source == "":
		return len(f.State.Promoted(name)) == 0
	}
	lost := f.Upstream.Cause.Removed() && f.Restore == ""
	return f.FromErr == nil && f.Upstream.Divergence == nil && !lost
}

// followsWithDelay reports whether nothing but its delay keeps the standby from streaming.
func followsWithDelay(f Situation) bool {
	leftover := f.DataDirState.Unfinished || f.CIB.HasRejoin(f.Resource.Clone, f.Node)
	return f.Local.OK() && f.AskedErr == nil && f.Asked.Delayed && f.Asked.LetsStream() && !leftover
}
