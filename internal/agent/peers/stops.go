package peers

import (
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// This file tells the actions demote and promote which instances their transition stops.
//
// In a transition with fencing, Pacemaker 2.1.5 tells these actions of only one stopped node, a fenced one. Its
// notifications list them all. If the old primary is left out, its loss looks like a switchover, in which no votes are
// counted. So the notification before such an action stores its lists for the action, in the runtime file .stops.

// StopsFile returns the file in which a notification stores its lists.
func StopsFile(dir *state.Dir) state.File { return dir.File(".stops") }

// HasStopsToNote reports whether a notification has lists to store on this node. acting are the nodes on which the
// action runs.
func HasStopsToNote(r ocf.Request, acting []string) bool {
	return len(r.Notify.Stop) > 0 && slices.Contains(acting, r.Node())
}

// NoteStops stores the notification's lists if HasStopsToNote says so.
func NoteStops(req *action.Request, dir *state.Dir, acting []string) error {
	if !HasStopsToNote(req.Request, acting) {
		return nil
	}
	StopsFile(dir).Remove() // that of an aborted transition must go, even if there is no room for a new one
	return StopsFile(dir).Replace(action.Lists(req.Notify))
}

// CompleteStops replaces the action's list of stops by that of its notification, or sets req.StopsInDoubt.
//
// The list is in doubt if the notification could leave no file. A shutdown checkpoint then does not prove a switchover.
// The action start has no notification of its own, and keeps the short list.
func CompleteStops(req *action.Request, dir *state.Dir) {
	own := action.Lists(req.Notify)
	var noted election.Lists
	err := StopsFile(dir).Read(&noted)
	StopsFile(dir).Remove()
	switch {
	case len(own.Stop) != 1:
	case err == nil && noted.Completes(own):
		req.Notify.Stop = noted.Stop
	default:
		req.StopsInDoubt = true
	}
}
