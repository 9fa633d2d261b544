package scheduler

import (
	"slices"
	"time"

	"pgsqlms/internal/ocf"
)

// Graph is a transition.
type Graph struct {
	Actions []*Action
}

// Action is one step of a transition.
type Action struct {
	Task     Task
	Resource Resource
	Node     string
	Instance int           // the number of the clone's instance
	Interval time.Duration // of a recurring monitor, or of the one to cancel
	Expected ocf.ExitCode
	// Post and About say of a notification which one it is.
	Post  bool
	About Task
	Lists *Lists // for the clone's actions other than monitors

	After []*Action
	// Urgent actions have the priority INFINITY. They run although the transition is aborted, or an action before them
	// has failed.
	Urgent bool
}

// Lists are the notification variables, each sorted by instance number.
type Lists struct {
	Active, Promoted, Unpromoted []Entry
	Start, Stop, Promote, Demote []Entry
	Inactive                     []Entry // without nodes
}

// Entry is an instance on a node.
type Entry struct {
	Instance int
	Node     string
}

func (g *Graph) add(a Action) *Action {
	g.Actions = append(g.Actions, &a)
	return &a
}

// after orders the action after others. Either side may be nil, for an action that is not needed.
func (a *Action) after(others ...*Action) {
	for _, other := range others {
		if a != nil && other != nil && !slices.Contains(a.After, other) {
			a.After = append(a.After, other)
		}
	}
}

// String returns the action as Pacemaker's logs name it, without the resource.
func (a *Action) String() string {
	name := string(a.Task)
	switch {
	case a.Task == Notify && a.Post:
		name = "post-" + string(a.About)
	case a.Task == Notify:
		name = "pre-" + string(a.About)
	case a.Task == Monitor && a.Interval == 0:
		name = "probe"
	case a.Interval > 0:
		name += " " + a.Interval.String()
	}
	if a.Resource == Address {
		name += " of the IP"
	}
	return name + " on " + a.Node
}
