package stops

import (
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// File returns the file in which a notification stores its lists.
func File(dir *state.Dir) state.File { return dir.File(".stops") }

// HasAnyToNote reports whether a notification has lists to store on this node. acting are the nodes on which the action runs.
func HasAnyToNote(r ocf.Request, acting []string) bool {
	return len(r.Notify.Stop) > 0 && slices.Contains(acting, r.Node())
}

// Note stores the notification's lists if HasAnyToNote says so.
func Note(req *action.Request, dir *state.Dir, acting []string) error {
	if !HasAnyToNote(req.Request, acting) {
		return nil
	}
	File(dir).Remove() // that of an aborted transition must go, even if there is no room for a new one
	return File(dir).Replace(action.Lists(req.Notify))
}

// Complete replaces the action's list of stops by that of its notification, or sets req.StopsInDoubt.
func Complete(req *action.Request, dir *state.Dir) {
	own := action.Lists(req.Notify)
	var noted election.Lists
	err := File(dir).Read(&noted)
	File(dir).Remove()
	switch {
	case len(own.Stop) != 1:
	case err == nil && noted.Completes(own):
		req.Notify.Stop = noted.Stop
	default:
		req.StopsInDoubt = true
	}
}
