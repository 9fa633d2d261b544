package pacemaker

import (
	"slices"
	"strings"

	"pgsqlms/test/sim/pacemaker/scheduler"
)

// transition is a graph that is being run (pcmk__execute_graph).
type transition struct {
	fencer   *daemons // the peer that fences the DC
	leader   *leader
	actions  []*scheduler.Action
	progress map[*scheduler.Action]progress
	aborted  bool
	slow     bool // the resource of DelayPromotion is starting
}

type progress int

const (
	waiting progress = iota
	running
	succeeded
	failed
)

func newTransition(l *leader, g scheduler.Graph) *transition {
	var summary []string
	for _, a := range g.Actions {
		if a.Resource == scheduler.Database && slices.Contains(noteworthy, a.Task) {
			summary = append(summary, a.String())
		}
	}
	if len(summary) > 0 {
		l.Notef("schedules %s", strings.Join(summary, ", "))
	}
	return &transition{leader: l, actions: g.Actions, progress: make(map[*scheduler.Action]progress, len(g.Actions))}
}

// noteworthy are the tasks that the short timeline names.
var noteworthy = []scheduler.Task{scheduler.Fence, scheduler.Demote, scheduler.Stop, scheduler.Start, scheduler.Promote}

// ready reports whether an action can begin. After an abort only pseudo-actions and urgent ones do
// (should_fire_synapse), and only urgent ones follow a failure (pcmk__update_graph).
func (t *transition) ready(a *scheduler.Action) bool {
	if t.progress[a] != waiting || t.aborted && !a.Urgent && a.Task != scheduler.Pseudo {
		return false
	}
	return !slices.ContainsFunc(a.After, func(before *scheduler.Action) bool {
		return t.progress[before] != succeeded && (t.progress[before] != failed || !a.Urgent)
	})
}

// advance begins all actions that are ready. The transition ends when none is running.
func (t *transition) advance() {
	for i := slices.IndexFunc(t.actions, t.ready); i >= 0; i = slices.IndexFunc(t.actions, t.ready) {
		t.begin(t.actions[i])
	}
	if !slices.ContainsFunc(t.actions, func(a *scheduler.Action) bool { return t.progress[a] == running }) {
		t.leader.transition = nil
		t.leader.proceed()
	}
}

func (t *transition) begin(a *scheduler.Action) {
	l := t.leader
	t.progress[a] = succeeded
	target := l.cluster.named(a.Node)
	switch {
	case a.Task == scheduler.Pseudo:
	case a.Task == scheduler.Fence:
		t.progress[a] = running
		l.fence(a)
	case !slices.Contains(l.peers, target.daemons):
		t.progress[a], t.aborted, l.wanted = failed, true, true
	case a.Task == scheduler.Shutdown:
		l.broadcast(func(to *daemons) { to.shutdownAllowed(target) })
	case a.Task == scheduler.Promote && l.cluster.slowStart > 0 && l.cluster.slowOn != target.daemons:
		t.startSlowResource(a, target.daemons)
	default:
		t.progress[a] = running
		l.sendTo(target, func(to *daemons) { to.execute(a, l.daemons) })
	}
}

// startSlowResource puts off a promotion until the resource of DelayPromotion runs. If the transition is aborted
// meanwhile, the promotion does not begin.
func (t *transition) startSlowResource(promote *scheduler.Action, on *daemons) {
	l := t.leader
	t.progress[promote], t.slow = running, true
	l.after(l.World.Delay(l.cluster.slowStart), func() {
		t.slow = false
		if l.transition == t && t.progress[promote] == running {
			l.cluster.slowOn, t.progress[promote] = on, waiting
			t.advance()
		}
	})
}

// confirm notes the end of an action, and reports whether the transition was waiting for that.
func (t *transition) confirm(a *scheduler.Action, hasFailed bool) bool {
	if t.progress[a] != running {
		return false
	}
	t.progress[a] = succeeded
	if hasFailed {
		t.progress[a] = failed
		t.leader.abort(a.String() + " has failed")
	}
	t.advance()
	return true
}

// failLost gives up the actions on nodes that have left the cluster.
func (t *transition) failLost() {
	l := t.leader
	for _, a := range t.actions {
		if t.progress[a] != running || a.Task == scheduler.Fence {
			continue
		}
		if d := l.cluster.named(a.Node).daemons; !slices.Contains(l.peers, d) || d.dc != l.daemons {
			t.progress[a] = failed
		}
	}
	t.advance()
}

// acknowledge tells the DC directly of an action that leaves no history.
func (d *daemons) acknowledge(a *scheduler.Action, hasFailed bool) {
	d.broadcast(func(to *daemons) {
		if to.leader != nil && to.leader.transition != nil {
			to.leader.transition.confirm(a, hasFailed)
		}
	})
}

// shutdownAllowed notes that a node is expected to leave, so that it is not fenced for that.
func (d *daemons) shutdownAllowed(of *node) {
	d.known[of.Index] = peer{expectedDown: true}
	d.cib.nodes[of.Index].ExpectedUp = false
	if d.node == of {
		d.leave()
	}
}
