package vote

import (
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// In a transition with a fencing, Pacemaker 2.1.5 names one fenced node to demote and promote as the only one that is
// stopped. Its notifications have them all. If the old primary is left out, its loss looks like a switchover, in which no
// votes are counted. So the notification before such an action leaves its lists to the node that acts.

func (v *Voter) StopsFile() state.File { return v.dir.File(".stops") }

// HasStopsToNote says whether a notification has any for this node. acting are the nodes on which the action runs.
func HasStopsToNote(r ocf.Request, acting []string) bool {
	return len(r.Notify.Stop) > 0 && slices.Contains(acting, r.Node())
}

// NoteStops is for that notification.
func (v *Voter) NoteStops(acting []string) error {
	if !HasStopsToNote(v.req.Request, acting) {
		return nil
	}
	v.StopsFile().Remove() // of a transition that was broken off, should there be no room for this one's
	return v.StopsFile().Replace(action.Lists(v.req.Notify))
}

// CompleteStops gives an action the list of stops that its notification had.
func (v *Voter) CompleteStops() {
	own := action.Lists(v.req.Notify)
	var noted election.Lists
	err := v.StopsFile().Read(&noted)
	v.StopsFile().Remove()
	switch {
	case len(own.Stop) != 1:
	case err == nil && noted.Completes(own):
		v.req.Notify.Stop = noted.Stop
	default:
		v.stopsInDoubt = true
	}
}

// StopsInDoubt reports whether CompleteStops could not tell which instances the transition stops.
func (v *Voter) StopsInDoubt() bool { return v.stopsInDoubt }
