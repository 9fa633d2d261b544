package drill

import "fmt"

// Kind is what a step does to the primary.
type Kind string

// The kinds of steps.
const (
	Crash      Kind = "crash"
	Switchover Kind = "switchover"
	Reset      Kind = "reset"
)

// allKinds are in the order in which they are played.
var allKinds = []Kind{Crash, Switchover, Reset}

// route is what the steps are planned from.
//
// Example: the drill runs on n1, which is the primary. PostgreSQL is killed there, n2 becomes the primary by a
// switchover, and n2 is reset. If n3 is promoted then, a last switchover goes back to n1.
type route struct {
	here   string // the node on which the drill runs
	home   string // the primary at the beginning and the end
	other  string // the node that is to be reset; never here
	chosen []Kind
}

// planned returns every step that the drill may take. A crash and a reset may leave the primary on any node, so a
// switchover without From follows each, which is left out if its target is the primary by then.
func (r route) planned() []Step {
	steps, primary := []Step{}, r.home
	moveTo := func(node string) {
		if primary != node {
			steps, primary = append(steps, Step{Kind: Switchover, From: primary, Node: node}), node
		}
	}
	strike := func(kind Kind, node string) {
		moveTo(node)
		steps, primary = append(steps, Step{Kind: kind, From: node, Node: node}), ""
	}
	moveTo(r.here) // only the primary's node can create the login
	for _, kind := range r.chosen {
		switch kind {
		case Crash:
			strike(Crash, r.here)
		case Switchover:
			moveTo(r.here)
			moveTo(r.other)
		case Reset:
			strike(Reset, r.other)
		}
	}
	moveTo(r.home)
	return steps
}

// isNeeded reports whether a planned step is to be played on a cluster with this primary. It returns an error if the
// plan has not foreseen that primary.
func (s Step) isNeeded(primary string) (bool, error) {
	if s.From != "" && s.From != primary {
		return false, fmt.Errorf("no %s was tried: the primary is %s, and the plan expected %s",
			s.title(), primary, s.From)
	}
	return s.Kind != Switchover || s.Node != primary, nil
}
