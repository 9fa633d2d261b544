package drill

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

// route chooses the next step by where the primary is, since a crash and a reset may leave it on any node.
//
// Example: the drill runs on n1, which is the primary. PostgreSQL is killed there, n2 becomes the primary by a
// switchover, and n2 is reset. If n3 is promoted then, a last switchover goes back to n1.
type route struct {
	here    string // the node on which the drill runs
	home    string // the primary at the beginning and the end
	other   string // the node that is to be reset; never here
	pending []Kind

	loggedIn bool // the login exists; it can be created only while the primary is here
}

// next returns the step for a cluster with this primary, and whether there is one.
func (r *route) next(primary string) (Step, bool) {
	move := func(to string) (Step, bool) { return Step{Kind: Switchover, From: primary, Node: to}, true }
	if len(r.pending) == 0 {
		step, _ := move(r.home)
		return step, primary != r.home
	}
	kind := r.pending[0]
	switch {
	case primary != r.here && (!r.loggedIn || kind == Crash):
		return move(r.here)
	case primary != r.other && kind == Reset:
		return move(r.other)
	}
	r.pending = r.pending[1:]
	switch {
	case kind != Switchover:
		return Step{Kind: kind, From: primary, Node: primary}, true
	case primary == r.other:
		return move(r.here)
	}
	return move(r.other)
}

// planned returns the steps if a crash leaves the primary where it is. The primary after a reset is left open.
func (r route) planned() []Step {
	steps := []Step{}
	for primary := r.home; ; {
		r.loggedIn = r.loggedIn || primary == r.here
		step, more := r.next(primary)
		if !more {
			return steps
		}
		if steps, primary = append(steps, step), step.Node; step.Kind == Reset {
			primary = ""
		}
	}
}
