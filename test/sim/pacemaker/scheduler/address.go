package scheduler

import (
	"slices"
	"time"
)

// addAddress moves the virtual IP to the promoted instance. It stops after demotions, and starts after promotions.
func (b *builder) addAddress() {
	if !b.VirtualIP {
		return
	}
	to, role := b.promoted, Stopped
	if len(b.addresses) > 0 {
		role = Unpromoted
	}
	if !b.mayStart(role, false) {
		to = nil
	}
	if slices.Equal(b.addresses, []*NodeStatus{to}) {
		if b.mayStopAddress() && !slices.Contains(to.Resources[Address].monitors, AddressInterval) {
			b.add(addressAction(Monitor, to, AddressInterval))
		}
		return
	}
	stops := b.stopAddresses()
	if to == nil || b.unprobed[Address] || len(stops) < len(b.addresses) || b.isBlocked(Promote) {
		return
	}
	start := b.add(addressAction(Start, to, 0))
	start.after(slices.Concat(stops, b.probes[Address])...)
	start.after(b.phases[Promote].end())
	b.afterFencing(start)
	b.add(addressAction(Monitor, to, AddressInterval)).after(start)
}

// mayStopAddress reports whether some instance is promoted and could be demoted. The IP is neither stopped nor
// monitored otherwise: "demote, then stop" takes a clone without any demote action for one whose demotion cannot run
// (summary_action_flags, handle_asymmetric_ordering). So after an abort that follows a demotion, the IP stays where it
// is until the next promotion is done.
func (b *builder) mayStopAddress() bool { return b.canStop(Promoted) }

// canStop reports whether there is an instance with at least this role that could be stopped.
func (b *builder) canStop(role Role) bool {
	return slices.ContainsFunc(b.instances, func(i *instance) bool { return i.Role >= role && b.canStopOn(i.from) })
}

// stopAddresses returns the stops that can run.
func (b *builder) stopAddresses() (stops []*Action) {
	for _, n := range b.addresses {
		if !b.mayStopAddress() || !b.canStopOn(n) {
			continue
		}
		stop := b.add(addressAction(Stop, n, 0))
		if b.fencings[n] != nil {
			stop.Task = Pseudo
		}
		stop.after(b.fencings[n], b.phases[Demote].end())
		stops = append(stops, stop)
	}
	return stops
}

func (b *builder) canStopOn(n *NodeStatus) bool { return n.reachable() || b.fencings[n] != nil }

func addressAction(task Task, n *NodeStatus, interval time.Duration) Action {
	return Action{Task: task, Resource: Address, Node: n.Name, Interval: interval}
}
