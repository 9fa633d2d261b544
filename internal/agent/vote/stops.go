package vote

import (
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// In a transition with fencing, Pacemaker 2.1.5 tells the demote and promote actions of only one stopped node, a fenced one.
// Its notifications list them all. If the old primary is left out, its loss looks like a switchover, in which no votes are
// counted. So the notification before such an action stores its lists for the action.

// StopsFile returns the file in which a notification stores its lists.
func (v *Voter) StopsFile() state.File { return v.dir.File(".stops") }

// HasStopsToNote reports whether a notification has lists to store on this node. acting are the nodes on which the action
// runs.
func HasStopsToNote(r ocf.Request, acting []string) bool {
	return len(r.Notify.Stop) > 0 && slices.Contains(acting, r.Node())
}

// NoteStops stores the notification's lists if HasStopsToNote says so.
func (v *Voter) NoteStops(acting []string) error {
	if !HasStopsToNote(v.req.Request, acting) {
		return nil
	}
	v.StopsFile().Remove() // that of an aborted transition must go, even if there is no room for a new one
	return v.StopsFile().Replace(action.Lists(v.req.Notify))
}

// CompleteStops replaces the action's list of stops by that of its notification.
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
