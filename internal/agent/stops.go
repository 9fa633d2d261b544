package agent

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// In a transition with a fencing, Pacemaker 2.1.5 names one fenced node to demote and promote as the only one that is
// stopped. Its notifications have them all. If the old primary is left out, its loss looks like a switchover, in which no
// votes are counted. So the notification before such an action leaves its lists to the node that acts.

func (vt *electionVoter) stopsFile() file { return vt.dir.file(".stops") }

// hasStopsToNote says whether a notification has any for this node. acting are the nodes on which the action runs.
func hasStopsToNote(r ocf.Request, acting []string) bool {
	return len(r.Notify.Stop) > 0 && slices.Contains(acting, r.Node())
}

// noteStops is for that notification.
func (vt *electionVoter) noteStops(acting []string) error {
	if !hasStopsToNote(vt.req.Request, acting) {
		return nil
	}
	vt.stopsFile().remove() // of a transition that was broken off, should there be no room for this one's
	return vt.stopsFile().replace(lists(vt.req.Notify))
}

// completeStops gives an action the list of stops that its notification had.
func (vt *electionVoter) completeStops() {
	told := lists(vt.req.Notify)
	var noted election.Lists
	err := vt.stopsFile().read(&noted)
	vt.stopsFile().remove()
	switch {
	case len(told.Stop) != 1:
	case err == nil && noted.Completes(told):
		vt.req.Notify.Stop = noted.Stop
	default:
		vt.stopsInDoubt = true
	}
}
