package pacemaker

import (
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// Fencing is how the fence devices behave. The zero value is devices that work, and answer within three seconds.
type Fencing struct {
	Delay time.Duration // more than that
	Fails bool
	Early time.Duration // success is reported so long before the power is cut
}

const (
	maxFenceAttempts = 10 // stonith-max-attempts
	defaultDowntime  = 20 * time.Second

	// firstLevelWait is the longest time after which the first level tests its conditions.
	firstLevelWait = 2500 * time.Millisecond
)

// fence has a node of the partition run the fence agent: the DC, unless that is the target and there is another.
func (l *leader) fence(a *scheduler.Action) {
	c, target, by := l.cluster, l.cluster.named(a.Node), l.daemons
	if i := slices.IndexFunc(l.peers, func(p *daemons) bool {
		return p.node != target && p.alive()
	}); target == l.node && i >= 0 {
		by = l.peers[i]
	}
	device, boots := c.fencing, target.Boots()
	report := func(status string) {
		record := crm.Fencing{Action: "reboot", Target: target.Name, By: l.Name, Status: status, Completed: by.Now()}
		by.Notef("fencing of %s: %s", target.Name, record.Status)
		if by.alive() {
			by.broadcast(func(to *daemons) { to.fencingEnded(a, record, target.Boots() == boots) })
		}
	}
	finish := func() {
		if device.Fails {
			report("failed")
			return
		}
		c.cutPower(target, device.Early)
		report("success")
	}
	if c.config.Watchdog && slices.Contains(l.peers, target.daemons) {
		// a target that hears of its fencing resets itself
		l.sendTo(target, func(*daemons) { target.After(0, target.resetByWatchdog) })
	}
	// The fence agent goes on when Pacemaker ends. If its node is lost, the DC gives up after stonith-timeout.
	useDevice := func() { by.After(by.fencingTime()+c.world.Delay(device.Delay), finish) }
	if c.config.ConfirmsEarly == nil {
		useDevice()
	} else {
		by.tryFirstLevel(target, func() { report("success") }, useDevice)
	}
	if by != l.daemons {
		l.transition.fencer = by
		l.after(time.Minute+device.Delay, func() { l.acknowledge(a, true) })
	}
}

// tryFirstLevel does nothing to the target. Its conditions may have ceased to hold when its answer arrives.
func (d *daemons) tryFirstLevel(target *node, confirmed, declined func()) {
	d.After(d.random.Between(0, firstLevelWait), func() {
		hasLeft := d.alive() && d.corosync.ring.quorate && !slices.ContainsFunc(d.corosync.ring.members,
			func(s *corosync) bool { return s.node == target })
		if hasLeft && d.cluster.config.ConfirmsEarly(d.Node, target.Node) {
			d.After(d.latency(5, 100), confirmed)
		} else {
			declined()
		}
	})
}

func (c *Cluster) cutPower(target *node, wait time.Duration) {
	switch {
	case wait > 0:
		c.lies++
		target.Notef("is reported as fenced %s early", wait)
		c.world.After(wait, func() { c.cutPower(target, 0) })
	case c.config.PowerCycle != nil:
		c.config.PowerCycle(target.Node)
	default:
		target.PowerOff()
		c.world.After(defaultDowntime, target.Boot)
	}
}

// fencingEnded follows handle_fence_notification and tengine_stonith_callback.
func (d *daemons) fencingEnded(a *scheduler.Action, record crm.Fencing, sameBoot bool) {
	d.fencings = append(d.fencings, record)
	target, success := d.cluster.named(record.Target), record.Status == "success"
	switch {
	case success && target == d.node && sameBoot: // "We were allegedly just fenced"
		d.exit()
		return
	case success && (sameBoot || !slices.Contains(d.peers, target.daemons)):
		d.known[target.Index] = peer{expectedDown: true, fenced: true}
		d.cib.nodes[target.Index] = nodeState{Seen: true}
		d.cib.updates++
	}
	if d.leader != nil {
		d.leader.fencingEnded(a, success)
	}
}

// fencingEnded goes on with the transition. After too many failures it waits for another reason to try again
// (abort_for_stonith_failure).
func (l *leader) fencingEnded(a *scheduler.Action, success bool) {
	if l.fenceFailures++; success {
		l.fenceFailures = 0
	}
	if l.transition == nil || !l.transition.confirm(a, !success) {
		l.abort("a fencing of an earlier transition has ended")
	}
	if l.fenceFailures >= maxFenceAttempts && !l.needsJoin() {
		l.wanted = false
		l.next.Stop()
	}
}
