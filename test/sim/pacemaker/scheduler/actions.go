package scheduler

import (
	"cmp"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
)

// builder turns a plan into a graph.
type builder struct {
	*plan
	Graph
	fencings map[*NodeStatus]*Action
	probes   [2][]*Action // by Resource
	unprobed [2]bool      // by Resource: a probe is needed and cannot run
	steps    []*steps     // by instance number
	phases   map[Task]*phase
}

// steps are the actions of one instance. Those that are not needed, or cannot run, are missing.
type steps struct {
	*instance
	needs   map[Task]bool // whether or not they can run
	actions map[Task]*Action
	monitor *Action
}

// Schedule returns the transition that takes the cluster to the state that it should have.
func Schedule(in Input) Graph {
	b := &builder{plan: newPlan(&in), fencings: map[*NodeStatus]*Action{}, phases: map[Task]*phase{}}
	b.addProbes()
	if in.Maintenance {
		b.cancelAllMonitors()
	} else {
		b.addFencing()
		for _, i := range b.instances {
			b.steps = append(b.steps, b.addSteps(i))
		}
		slices.SortFunc(b.steps, func(x, y *steps) int { return cmp.Compare(x.number, y.number) })
		b.addPhases()
		b.addAddress()
	}
	b.addShutdowns()
	return b.Graph
}

// StartsAwaitProbe reports whether the clone's starts are held up by a probe that cannot run.
func StartsAwaitProbe(in Input) bool {
	b := &builder{plan: newPlan(&in)}
	b.addProbes()
	return b.unprobed[Database]
}

func (b *builder) resources() []Resource {
	if b.VirtualIP {
		return []Resource{Database, Address}
	}
	return []Resource{Database}
}

// addProbes probes where nothing is known. A node that is still joining cannot be probed, and holds up starts.
func (b *builder) addProbes() {
	for _, n := range b.nodes {
		for _, r := range b.resources() {
			switch {
			case !n.Online || n.Unclean || n.Resources[r].Role != Unknown:
			case r == Database && slices.ContainsFunc(b.Locations, func(l Location) bool {
				return l.Unprobed && l.Node == n.Name
			}):
			case n.Pending:
				b.unprobed[r] = b.unprobed[r] || r == Address && len(b.addresses) == 0 ||
					r == Database && b.probedInstance(n).from == nil
			default:
				probe := b.add(Action{Task: Monitor, Resource: r, Node: n.Name, Expected: ocf.NotRunning})
				b.probes[r] = append(b.probes[r], probe)
			}
		}
	}
}

// probedInstance returns the instance in whose name a node is probed (probe_anonymous_clone).
func (b *builder) probedInstance(n *NodeStatus) *instance {
	index := slices.IndexFunc(b.instances, func(i *instance) bool { return i.to == n })
	if index < 0 {
		index = slices.IndexFunc(b.instances, func(i *instance) bool { return i.number == 0 })
	}
	return b.instances[index]
}

func (b *builder) cancelAllMonitors() {
	for _, n := range b.nodes {
		for _, r := range b.resources() {
			for _, interval := range n.Resources[r].monitors {
				if n.available() && n.Resources[r].Active() { // process_rsc_history
					b.add(Action{Task: Cancel, Resource: r, Node: n.Name, Interval: interval})
				}
			}
		}
	}
}

// addFencing fences one node after the other, and the DC last (schedule_fencing_and_shutdowns). Without a quorum only
// members of the partition can be fenced (pe_can_fence).
func (b *builder) addFencing() {
	nodes := slices.Clone(b.nodes)
	slices.SortFunc(nodes, func(x, y *NodeStatus) int {
		return cmp.Or(trueFirst(x.Name != b.DC, y.Name != b.DC), cmp.Compare(x.Name, y.Name))
	})
	var previous *Action
	for _, n := range nodes {
		if n.Unclean && (b.Quorum || b.NoQuorumPolicy == crm.NoQuorumIgnore || n.Online) {
			b.fencings[n] = b.add(Action{Task: Fence, Node: n.Name})
			b.fencings[n].after(previous)
			previous = b.fencings[n]
		}
	}
}

func (b *builder) afterFencing(a *Action) {
	for _, n := range b.nodes {
		a.after(b.fencings[n])
	}
}

// mayStart reports whether the quorum allows a resource with this role to be started or kept
// (update_resource_action_runnable).
func (b *builder) mayStart(role Role, clone bool) bool {
	switch {
	case b.Quorum || b.NoQuorumPolicy == crm.NoQuorumIgnore:
		return true
	case b.NoQuorumPolicy == crm.NoQuorumFreeze:
		return role > Stopped
	}
	return b.NoQuorumPolicy == crm.NoQuorumDemote && clone && role > Stopped
}

// addSteps adds the actions that take an instance to its next role (pcmk__primitive_create_actions).
func (b *builder) addSteps(i *instance) *steps {
	if b.lacksQuorum(crm.NoQuorumDemote) && i.Active() {
		i.next = min(i.next, Unpromoted)
	}
	allowed := i.to != nil && b.mayStart(i.Role, true)
	stop := i.Active() && (i.Failed || i.to != i.from || !allowed)
	start := allowed && (stop || !i.Active())
	s := &steps{instance: i, actions: map[Task]*Action{}, needs: i.tasks(allowed, stop, start)}
	b.addStepsDown(s)
	blocked := !allowed || start && b.unprobed[Database] || stop && s.actions[Stop] == nil
	if !blocked {
		b.addStepsUp(s)
	}
	b.cancelOtherMonitor(s)
	return s
}

// tasks returns which actions an instance needs, given whether it may run, and whether it is stopped and started.
func (i *instance) tasks(allowed, stop, start bool) map[Task]bool {
	return map[Task]bool{
		Demote:  i.Role == Promoted && (stop || i.next != Promoted),
		Stop:    stop,
		Start:   start,
		Promote: allowed && i.next == Promoted && (start || i.Role != Promoted),
	}
}

// addStepsDown adds demote and stop. Fencing implies them (order_stop_vs_fencing).
func (b *builder) addStepsDown(s *steps) {
	for _, task := range []Task{Demote, Stop} {
		switch {
		case !s.needs[task]:
		case b.fencings[s.from] != nil:
			s.actions[task] = b.add(Action{Task: Pseudo, Node: s.from.Name, Instance: s.number})
			s.actions[task].after(b.fencings[s.from])
		case s.from.reachable():
			s.actions[task] = b.add(Action{Task: task, Node: s.from.Name, Instance: s.number})
		}
	}
	s.actions[Stop].after(s.actions[Demote])
}

// addStepsUp adds start, promote and the recurring monitor.
func (b *builder) addStepsUp(s *steps) {
	for _, task := range []Task{Start, Promote} {
		if s.needs[task] {
			s.actions[task] = b.add(Action{Task: task, Node: s.to.Name, Instance: s.number})
			b.afterFencing(s.actions[task])
		}
	}
	interval, expected := b.UnpromotedInterval, ocf.Success
	if s.next == Promoted {
		interval, expected = b.PromotedInterval, ocf.RunningPromoted
	}
	if s.needs[Start] || !slices.Contains(s.monitors, interval) {
		s.monitor = b.add(Action{
			Task: Monitor, Node: s.to.Name, Instance: s.number, Interval: interval, Expected: expected,
		})
		s.monitor.after(s.actions[Demote], s.actions[Start], s.actions[Promote])
	}
}

// cancelOtherMonitor cancels the monitor of the role that an instance does not keep (recurring_op_for_active). A stop
// needs no such action, but Pacemaker does not know of the stop yet when a failed instance is to come back in a lower
// role.
func (b *builder) cancelOtherMonitor(s *steps) {
	other := b.PromotedInterval
	if s.next == Promoted {
		other = b.UnpromotedInterval
	}
	restarts := s.needs[Start] && s.Role <= s.next
	if s.to == nil || s.to != s.from || restarts || !slices.Contains(s.monitors, other) {
		return
	}
	cancel := b.add(Action{Task: Cancel, Node: s.to.Name, Instance: s.number, Interval: other})
	if s.Role == Promoted {
		s.actions[Demote].after(cancel)
	} else {
		s.actions[Promote].after(cancel)
	}
}

// addShutdowns lets a node leave when its resources are stopped, and the DC last.
func (b *builder) addShutdowns() {
	var dc *Action
	var others []*Action
	for _, n := range b.nodes {
		if !n.Online || !n.Shutdown || b.fencings[n] != nil {
			continue
		}
		stops, all := b.stopsOn(n)
		if !all {
			continue
		}
		shutdown := b.add(Action{Task: Shutdown, Node: n.Name})
		shutdown.after(stops...)
		if n.Name == b.DC {
			dc = shutdown
		} else {
			others = append(others, shutdown)
		}
	}
	dc.after(others...)
	b.afterFencing(dc)
}

// stopsOn returns the stops on a node, and whether they are all that it needs to shut down.
func (b *builder) stopsOn(n *NodeStatus) (stops []*Action, all bool) {
	for _, r := range b.resources() {
		i := slices.IndexFunc(b.Actions, func(a *Action) bool {
			return a.Task == Stop && a.Node == n.Name && a.Resource == r
		})
		if i >= 0 {
			stops = append(stops, b.Actions[i])
		} else if n.Resources[r].Active() && !b.Maintenance {
			return nil, false
		}
	}
	return stops, true
}
