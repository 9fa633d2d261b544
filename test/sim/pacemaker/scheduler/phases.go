package scheduler

import "slices"

// phase is one task for all instances, with its notifications. The fields are pseudo-actions, in their order.
type phase struct {
	before   *Action // the notifications before it may be sent
	begin    *Action // they are done, and the instances' actions may run
	done     *Action // those have ended, and the notifications after it may be sent
	notified *Action // these are done; nil if the phase cannot end
}

func (p *phase) end() *Action {
	if p == nil {
		return nil
	}
	return p.notified
}

// isBlocked reports whether an instance needs a task that cannot run.
func (b *builder) isBlocked(task Task) bool {
	return slices.ContainsFunc(b.steps, func(s *steps) bool { return s.needs[task] && s.actions[task] == nil })
}

// addPhases orders all demotions before all stops, those before all starts, and those before the promotion
// (pcmk__promotable_restart_ordering, pe__create_promotable_pseudo_ops).
func (b *builder) addPhases() {
	lists := b.lists()
	var ends []*Action
	for _, task := range []Task{Demote, Stop, Start, Promote} {
		if len(lists.of(task)) == 0 && (task != Stop || !b.isBlocked(Stop)) {
			continue
		}
		p := &phase{before: b.add(Action{Task: Pseudo}), begin: b.add(Action{Task: Pseudo})}
		p.before.after(ends...)
		p.begin.after(p.before)
		if task != Stop || b.canStop(Unpromoted) { // summary_action_flags
			p.done, p.notified = b.add(Action{Task: Pseudo, Urgent: true}), b.add(Action{Task: Pseudo, Urgent: true})
			p.done.after(p.begin)
			p.notified.after(p.done)
		}
		for _, s := range b.steps {
			b.joinPhase(s, task, p, lists)
		}
		switch task {
		case Stop:
			p.done.after(b.probes[Database]...) // add_probe_orderings_for_stops
		case Start:
			p.begin.after(b.probes[Database]...)
		default:
		}
		b.phases[task], ends = p, append(ends, p.notified)
	}
}

// joinPhase orders an instance's action within a phase, and adds its notifications.
func (b *builder) joinPhase(s *steps, task Task, p *phase, lists *Lists) {
	if a := s.actions[task]; a != nil {
		a.Lists = b.listsAfterFencing(lists)
		if task == Start && s.Role > s.next {
			// only the ordering after its stop calls for it, which Pacemaker finds later
			a.Lists = lists
		}
		a.after(p.begin)
		p.done.after(a)
		if task == Stop {
			p.begin.after(b.fencings[s.from])
		}
	}
	node, pre, post := b.recipient(s, task)
	if pre {
		notify := b.add(Action{Task: Notify, Node: node.Name, Instance: s.number, About: task, Lists: lists})
		notify.after(p.before)
		p.begin.after(notify)
	}
	if post && p.done != nil {
		notify := b.add(Action{
			Task: Notify, Node: node.Name, Instance: s.number, About: task, Post: true, Lists: lists, Urgent: true,
		})
		if task == Stop {
			notify.Lists = b.listsAfterFencing(lists)
		}
		notify.after(p.done)
		p.notified.after(notify)
		s.monitor.after(p.notified)
	}
}

// recipient says where an instance is notified of a task, and whether before and after it (create_notify_actions).
func (b *builder) recipient(s *steps, task Task) (node *NodeStatus, pre, post bool) {
	if task == Demote || task == Stop {
		told := s.from != nil && s.from.reachable() && b.fencings[s.from] == nil
		return s.from, told, told && (task == Demote || !s.needs[Stop])
	}
	told := s.to != nil
	return s.to, told && (task == Promote || !s.needs[Start]), told
}

// lists returns the state before the transition, and its actions (collect_resource_data). A stop on an unclean node is
// listed even if the node cannot be fenced.
func (b *builder) lists() *Lists {
	l := &Lists{}
	for _, s := range b.steps {
		add := func(list *[]Entry, n *NodeStatus, wanted bool) {
			if wanted {
				*list = append(*list, Entry{s.number, n.Name})
			}
		}
		if !s.Active() {
			l.Inactive = append(l.Inactive, Entry{Instance: s.number})
		}
		add(&l.Active, s.from, s.Active())
		add(&l.Promoted, s.from, s.Role == Promoted)
		add(&l.Unpromoted, s.from, s.Role == Unpromoted)
		add(&l.Demote, s.from, s.actions[Demote] != nil)
		add(&l.Stop, s.from, s.actions[Stop] != nil || s.needs[Stop] && s.from.Unclean)
		add(&l.Start, s.to, s.actions[Start] != nil)
		add(&l.Promote, s.to, s.actions[Promote] != nil)
	}
	return l
}

// listsAfterFencing returns the lists of the notification after a stop, and of the actions themselves. If fencing
// implies a stop, they name only the first node that is fenced as stopped (pe__order_notifs_after_fencing).
func (b *builder) listsAfterFencing(lists *Lists) *Lists {
	for _, fencing := range b.Actions {
		i := slices.IndexFunc(lists.Stop, func(e Entry) bool { return e.Node == fencing.Node })
		if fencing.Task == Fence && i >= 0 {
			changed := *lists
			changed.Stop = lists.Stop[i : i+1]
			return &changed
		}
	}
	return lists
}

func (l *Lists) of(task Task) []Entry {
	return map[Task][]Entry{Demote: l.Demote, Stop: l.Stop, Start: l.Start, Promote: l.Promote}[task]
}
