package sim

import (
	"time"

	"pgsqlms/test/sim/machine"
)

const (
	// calmWait bounds the wait for a calm cluster. A fault that lasts may prevent one.
	calmWait = 45 * time.Second

	// callWait bounds the wait for a call. If none comes, the fault is injected all the same.
	callWait = 12 * time.Second
)

// injectAll carries out the plan's faults, and returns when the last one has begun, or at a violation.
func (c *cluster) injectAll() {
	for _, f := range c.plan.Faults {
		if f.When.Calm {
			c.attendUntil(calmWait, c.calm)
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
}

// awaitCall runs the world until the trigger's call, has inject run there or after the trigger's delay, and reports whether the call came.
func (c *cluster) awaitCall(t Trigger, inject func(*machine.Call) time.Duration) bool {
	left := t.Nth
	c.world.OnCall = func(call machine.Call) time.Duration {
		if t.Process != "" && t.Process != call.Process.Name || t.Call != "" && t.Call != call.Name {
			return 0
		}
		if left--; left > 0 {
			return 0
		}
		c.world.OnCall = nil
		if t.Delay == 0 {
			return inject(&call)
		}
		c.world.After(t.Delay, func() { inject(&call) })
		return 0
	}
	defer func() { c.world.OnCall = nil }()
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
	i.node = i.target()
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
		i.lastFor(f.For, func() { i.node.harms, i.node.harmEnded = i.node.harms-1, c.world.Elapsed() })
	}
	if undo != nil {
		i.lastFor(f.For, func() {
			i.node.Notef("end of %s", f.Kind)
			undo()
		})
	}
	return i.delay
}

func (i *injection) target() *node {
	switch dc := i.pacemaker.DC(); {
	case i.fault.Target == Caller && i.call != nil:
		return i.of(i.call.Process.Node)
	case i.fault.Target == Caller && i.lastTarget != nil:
		return i.lastTarget
	case i.fault.Target == DC && dc != nil:
		return i.of(dc)
	case i.fault.Target == Standby:
		return machine.Pick(i.random, i.others(i.lastPrimary())...)
	}
	return i.lastPrimary()
}

// ongoing is a fault that has not ended yet.
type ongoing struct {
	fault Fault
	timer *machine.Timer
	end   func()
}

// lastFor has the fault count as ongoing for a time, after which end runs, unless endFaults does that before.
func (i *injection) lastFor(d time.Duration, end func()) {
	i.ongoing = append(i.ongoing, &ongoing{i.fault, i.world.After(d, end), end})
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
