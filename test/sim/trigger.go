package sim

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

const (
	// calmWait bounds the wait for a calm cluster. A fault that lasts may prevent one.
	calmWait = 45 * time.Second

	// callWait bounds the wait for a call. If none comes, the fault is injected all the same.
	callWait = 12 * time.Second

	// primaryAgainWait bounds the wait for the moment NextPrimary, beside two monitors, if the election may rightly
	// wait for a node that a fault keeps away until then.
	primaryAgainWait = 20 * time.Second
)

// injectAll carries out the plan's faults, and returns when the last one has begun, or at a violation.
func (c *cluster) injectAll() {
	c.world.OnCall = c.onCall
	for _, f := range c.plan.Faults {
		if f.When.Calm {
			c.awaitNextPrimary()
			c.attendUntil(calmWait, c.calm)
		}
		if command := siteCommands[f.Kind]; command != nil {
			c.result.Injected++
			c.world.Notef("COMMAND %s", f.Kind)
			command(c)
			continue
		}
		injected := false
		inject := func(call *machine.Call) time.Duration {
			injected = true
			return c.inject(f, call)
		}
		if f.When.Nth == 0 || !c.awaitCall(f.When, inject) {
			c.world.After(f.When.Delay, func() { inject(nil) })
		}
		if c.runUntil(f.When.Delay+time.Second, func() bool { return injected }); c.result.Violation != nil {
			return
		}
	}
	c.reach(NextFault)
	c.awaitNextPrimary()
}

// onCall sees each call of the agent before it takes effect, and returns by how much it is delayed.
func (c *cluster) onCall(call machine.Call) (delay time.Duration) {
	c.checkCall(call)
	c.abortDuring(call)
	c.loseStateAt(call)
	if call.Name == "Promote" {
		c.reach(NextPromotion)
	}
	if c.trigger != nil {
		delay = c.trigger(call)
	}
	delay += c.delayDemotion(call)
	for _, s := range c.slowCIBs {
		delay += s.delay(call)
	}
	if delay > 0 && call.Process.Name == metadata.Notify {
		n := c.of(call.Process.Node)
		n.slowCalls = [2]time.Duration{c.world.Elapsed(), n.slowCalls[0]}
	}
	return delay
}

// awaitNextPrimary runs the world, without an administrator, until the moment NextPrimary, if a fault waits for that.
func (c *cluster) awaitNextPrimary() {
	if !slices.ContainsFunc(c.ongoing, func(o *ongoing) bool {
		return o.from == NextPromotion || o.from == NextPrimary
	}) {
		return
	}
	before, lastHope := c.ledger.current.node, never
	limit := c.world.Elapsed() + time.Minute + c.needlessWait()
	c.pollUntil(recoveryWait, func() bool {
		primary, waited := c.primary(), c.world.Elapsed()-c.lastFault
		if primary != nil {
			return primary != before || waited > 2*noticedWithin
		}
		// While a promotion is owed, the faults last until a check can fire.
		owed := c.progress.winner != nil && !c.pacemaker.FailsToFence() || c.owesWrites()
		if owed || c.pacemaker.DC() != nil && !c.pacemaker.Idle() && c.world.Elapsed() < limit {
			lastHope = c.world.Elapsed()
		}
		return waited > primaryAgainWait+2*c.plan.Setup.StandbyMonitor && c.world.Elapsed() > lastHope+2*progressEvery
	})
	c.reach(NextPromotion)
	c.reach(NextPrimary)
}

// reach has the durations begin that count from a moment.
func (c *cluster) reach(m Moment) {
	for _, o := range c.ongoing {
		if o.from != m {
			continue
		}
		if o.from = Injection; o.timer.Pending() {
			o.timer.Stop()
			o.timer = c.world.After(o.fault.For, o.end)
		}
	}
}

// awaitCall runs the world until the trigger's call, has inject run there or after the trigger's delay, and reports
// whether the call came.
func (c *cluster) awaitCall(t Trigger, inject func(*machine.Call) time.Duration) bool {
	left := t.Nth
	c.trigger = func(call machine.Call) time.Duration {
		if t.Process != "" && t.Process != call.Process.Name || t.Call != "" && t.Call != call.Name {
			return 0
		}
		if left--; left > 0 {
			return 0
		}
		c.trigger = nil
		if t.Delay == 0 {
			return inject(&call)
		}
		c.world.After(t.Delay, func() { inject(&call) })
		return 0
	}
	defer func() { c.trigger = nil }()
	return c.runUntil(callWait, func() bool { return left == 0 })
}

// injection is a fault at the moment at which it happens.
type injection struct {
	*cluster
	fault  Fault
	node   *node         // the target
	call   *machine.Call // that has triggered it, if one has
	random *machine.Rand
	delay  time.Duration // of that call
}

// inject makes a fault happen, and returns by how much the call that has triggered it is delayed.
func (c *cluster) inject(f Fault, call *machine.Call) time.Duration {
	i := &injection{cluster: c, fault: f, call: call, random: machine.NewRand(f.Choice, "fault")}
	i.node = i.find(f.Target)
	if f.From != NextFault {
		c.reach(NextFault)
	}
	c.progress.lastSeen[f.Kind] = max(c.progress.lastSeen[f.Kind], c.world.Elapsed())
	c.lastTarget, c.lastFault = i.node, c.world.Elapsed()
	c.result.Injected++
	at := ""
	if call != nil {
		at = " (at " + call.Name + " by " + call.Process.Name + " on " + call.Process.Node.Name + ")"
	}
	i.node.Notef("FAULT %s%s%s", f.Kind, f.duration(), at)
	k := describe(f.Kind)
	undo := k.inject(i)
	if k.harms {
		i.node.harms++
		i.atEnd(func() { i.node.harms, i.node.harmEnded = i.node.harms-1, c.world.Elapsed() })
	}
	if undo != nil {
		i.atEnd(func() {
			i.node.Notef("end of %s", f.Kind)
			undo()
		})
	}
	return i.delay
}

// find returns the node that a target stands for now.
func (i *injection) find(target Target) *node {
	standbys := i.others(i.lastPrimary())
	running := slices.DeleteFunc(slices.Clone(standbys), func(n *node) bool {
		return !n.server.running() || n.heldAway()
	})
	switch dc := i.pacemaker.DC(); {
	case target == Caller && i.call != nil:
		return i.of(i.call.Process.Node)
	case target == Caller && i.lastTarget != nil:
		return i.lastTarget
	case target == DC && dc != nil:
		return i.of(dc)
	case target == Cascaded:
		return i.findCascaded(running)
	case target == Running && len(running) > 0:
		return machine.Pick(i.random, running...)
	case target == Standby || target == Running:
		return machine.Pick(i.random, standbys...)
	case target == Furthest:
		return i.furthest(standbys)
	case target == Newest:
		return slices.MaxFunc(standbys, func(a, b *node) int { return cmp.Compare(a.startBegan, b.startBegan) })
	}
	return i.lastPrimary()
}

func (i *injection) findCascaded(running []*node) *node {
	cascaded := slices.DeleteFunc(running, func(n *node) bool {
		from := n.server.streamsFrom()
		return from == nil || from == i.lastPrimary().Node
	})
	if len(cascaded) == 0 {
		return i.find(Running)
	}
	return machine.Pick(i.random, cascaded...)
}

// heldAway reports whether a fault keeps PostgreSQL from running on the node.
func (n *node) heldAway() bool { return n.heldOff+n.heldStopped+n.heldStandby > 0 }

// ongoing is a fault that has not ended yet.
type ongoing struct {
	fault Fault
	from  Moment // for which it still waits before its duration counts
	timer *machine.Timer
	end   func()
}

// lastFor has the fault count as ongoing for a time, after which end runs, unless endFaults does that before.
func (i *injection) lastFor(d time.Duration, end func()) {
	i.ongoing = append(i.ongoing, &ongoing{i.fault, Injection, i.world.After(d, end), end})
}

// atEnd is lastFor for the fault's own duration.
func (i *injection) atEnd(end func()) {
	if i.fault.From == Injection {
		i.lastFor(i.fault.For, end)
		return
	}
	i.ongoing = append(i.ongoing, &ongoing{i.fault, i.fault.From, i.world.After(Forever, end), end})
}

// endFaults ends the ongoing faults of which the function says so. Nodes still boot one by one after that.
func (c *cluster) endFaults(which func(Fault) bool) {
	for _, o := range c.ongoing {
		if o.timer.Pending() && which(o.fault) {
			o.timer.Stop()
			o.end()
		}
	}
}
