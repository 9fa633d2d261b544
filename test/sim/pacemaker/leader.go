package pacemaker

import (
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// leader is what a controller does while it is the DC: it has nodes join, and runs transitions, one thing at a time.
type leader struct {
	*daemons
	transition    *transition
	next          *machine.Timer // until the next join or transition
	joining       bool           // the last message of a join is on its way
	wanted        bool           // a new transition
	recheck       *machine.Timer
	fenceFailures int
}

// recheckInterval is the default of cluster-recheck-interval.
const recheckInterval = 15 * time.Minute

// takeOver makes this node the DC. That raises its CIB's epoch before the copies are compared, as seen with 2.1.5; so a
// node that was alone for a while can bring along an old configuration with a high version.
func (d *daemons) takeOver() {
	d.Notef("is elected DC")
	d.leader = &leader{daemons: d, wanted: true}
	for range 1 + d.random.IntN(2) {
		d.broadcast(func(to *daemons) { to.configure(func(*configuration) bool { return true }) })
	}
	d.leader.membershipChanged()
}

func (l *leader) leads() bool { return l.alive() && l.leader == l }

// abort ends the running transition early, and asks for a new one. It does nothing on a node that is not the DC.
func (d *daemons) abort(why string) {
	l := d.leader
	if l == nil {
		return
	}
	if l.transition != nil && !l.transition.aborted {
		d.Debugf("the transition is aborted: %s", why)
		l.transition.aborted = true
	}
	l.wanted = true
	l.proceed()
}

// membershipChanged writes to the CIB who is there, and gives up the actions of nodes that have left
// (fail_incompletable_actions).
func (l *leader) membershipChanged() {
	l.joining = false
	l.broadcast(func(to *daemons) {
		if l.leads() {
			l.writeMembership(&to.cib)
			to.abort("the membership has changed")
		}
	})
	if l.transition != nil {
		l.transition.aborted = true
		l.transition.failLost()
	}
	l.next.Stop()
}

func (l *leader) writeMembership(c *cib) {
	r := l.corosync.ring
	c.quorum = r.quorate
	c.updates++
	for i, n := range l.cluster.nodes {
		s, known := &c.nodes[i], l.known[i]
		s.InCluster = r.has(n)
		s.Controller = slices.Contains(l.peers, n.daemons)
		s.Joined = s.Controller && n.daemons.dc == l.daemons
		s.Seen = s.Seen || s.InCluster || known.expectedUp || known.expectedDown
		s.ExpectedUp = known.expectedUp || s.ExpectedUp && !known.expectedDown
		if known.fenced {
			*s = nodeState{Seen: true}
		}
	}
}

func (l *leader) needsJoin() bool {
	return slices.ContainsFunc(l.peers, func(p *daemons) bool { return p.dc != l.daemons })
}

// proceed begins a join or a transition, if one is due. A join waits for the end of the transition
// (do_dc_join_finalize).
func (l *leader) proceed() {
	switch {
	case l.transition != nil || l.joining || l.next.Pending():
	case l.needsJoin():
		l.next = l.after(l.latency(30, 300), func() {
			l.joining = true
			l.sendTo(l.node, func(*daemons) { l.join() })
		})
	case l.wanted:
		l.next = l.after(l.latency(10, 60), l.schedule)
	}
}

// join gives all nodes the copy of the CIB with the highest version, and enters each executor's history into it
// (do_dc_join_finalize, do_dc_join_ack).
func (l *leader) join() {
	if !l.leads() || len(l.leaders()) > 1 {
		return
	}
	best := &l.cib
	for _, p := range l.peers {
		if p.cib.compareVersion(best) > 0 {
			best = &p.cib
		}
	}
	merged := best.clone()
	for _, p := range l.peers {
		p.dc, p.mayLead = l.daemons, true
		merged.nodes[p.Index].history = [2]scheduler.History{p.executors[0].history, p.executors[1].history}
		merged.nodes[p.Index].Shutdown = p.stopping
		for _, other := range l.peers {
			other.known[p.Index] = peer{expectedUp: true}
		}
	}
	l.writeMembership(&merged)
	l.Debugf("%d nodes have joined with the CIB %d.%d", len(l.peers), merged.adminEpoch, merged.epoch)
	for _, p := range l.peers {
		p.replaceCIB(merged.clone())
	}
	l.joining, l.wanted = false, true
	l.proceed()
}

// replaceCIB is always saved (cib_process_command), and has attrd write its attributes again (attrd_cib_replaced_cb).
func (d *daemons) replaceCIB(c cib) {
	// The attributes of nodes that are away may be older than what the DC has erased. Those of the others were erased
	// when their attrd started (attrd_erase_attrs).
	for i, n := range d.cluster.nodes {
		if !slices.Contains(d.peers, n.daemons) || n.daemons.attrd == nil {
			continue
		}
		for name := range c.nodes[i].attributes {
			if n.daemons.attrd.get(name, n) == "" {
				delete(c.nodes[i].attributes, name)
			}
		}
	}
	d.cib = c
	d.saveSoon()
	if a := d.attrd; a != nil {
		a.handle(a.writeAll)
	}
}

// schedule computes a transition and begins it.
func (l *leader) schedule() {
	if !l.leads() {
		return
	}
	if l.needsJoin() {
		l.proceed()
		return
	}
	in := l.input()
	if OnSchedule != nil {
		OnSchedule(in)
	}
	l.reportMove(in)
	l.wanted = false
	l.recheck.Stop()
	l.recheck = l.after(untilRecheck(&in), func() { l.abort("it is time to recheck") })
	l.transition = newTransition(l, l.withReloads(&in, scheduler.Schedule(in)))
	l.transition.advance()
}

// reportMove compares the transition with the one that there would be without the constraint of Move.
func (l *leader) reportMove(in scheduler.Input) {
	config := &l.cluster.config
	isMove := func(c scheduler.Location) bool { return c.ID == crm.MoveID(config.Clone) }
	if config.Moves == nil || !slices.ContainsFunc(in.Locations, isMove) {
		return
	}
	with := demoted(in)
	in.Locations = slices.DeleteFunc(slices.Clone(in.Locations), isMove)
	if with != "" && demoted(in) == "" {
		config.Moves(l.World.Node(with))
	}
}

// demoted returns a node that the transition demotes, or "".
func demoted(in scheduler.Input) string {
	for _, a := range scheduler.Schedule(in).Actions {
		if a.Task == scheduler.Demote {
			return a.Node
		}
	}
	return ""
}

// untilRecheck returns the time until the first constraint expires, or cluster-recheck-interval
// (pe__update_recheck_time).
func untilRecheck(in *scheduler.Input) time.Duration {
	wait := recheckInterval
	for _, l := range in.Locations {
		if l.Until.After(in.Now) {
			wait = min(wait, l.Until.Sub(in.Now)+time.Second)
		}
	}
	return wait
}

// resultRecorded acts on a result that has reached the DC's CIB (process_graph_event).
func (l *leader) resultRecorded(of *node, r *request, op scheduler.Operation) {
	failed := op.TimedOut || op.EffectiveCode() != op.Expected
	if failed && r.Resource == scheduler.Database && !op.IsProbe() {
		l.countFailure(of, op)
	}
	if l.transition == nil || !l.transition.confirm(r.Action, failed) {
		l.abort("a result is not of this transition")
	}
}

// countFailure follows update_failcount. The count goes through attrd, so the next transition may not have it yet.
func (l *leader) countFailure(of *node, op scheduler.Operation) {
	u := update{node: of, name: l.cluster.failCountName(op.Task, op.Interval), text: increment}
	if op.Task == scheduler.Stop || op.Task == scheduler.Start && l.cluster.config.StartFailureIsFatal {
		u.text = strconv.Itoa(crm.Infinity)
	}
	if l.attrd != nil {
		l.attrd.request(u)
	}
}
