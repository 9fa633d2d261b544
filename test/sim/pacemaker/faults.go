package pacemaker

import (
	"time"

	"pgsqlms/test/sim/machine"
)

// Faults of Pacemaker itself. Those of nodes, disks and networks come from package machine.

func (c *Cluster) attrdOf(on *machine.Node) *attrd {
	if d := c.nodes[on.Index].daemons; d != nil {
		return d.attrd
	}
	return nil
}

// KillAttrd kills a node's attrd, with which that node's attributes are lost everywhere. The one that is respawned
// erases them from the CIB (attrd_erase_attrs), and gets the others' from its peers.
func (c *Cluster) KillAttrd(on *machine.Node) {
	a := c.attrdOf(on)
	if a == nil {
		return
	}
	d := a.host
	d.attrd = nil
	d.changed.Notify()
	d.announce()
	d.after(d.latency(50, 1500), func() {
		d.attrd = newAttrd(d)
		d.eraseAttributes(d.node)
		d.announce()
	})
}

// LacksAttrd reports whether a node's attrd was killed, and has not been respawned yet.
func (c *Cluster) LacksAttrd(on *machine.Node) bool { return c.IsUp(on) && c.attrdOf(on) == nil }

// HangAttrd stops a node's attrd as SIGSTOP does, or lets it go on. If it is the writer, no attribute reaches the CIB
// meanwhile.
func (c *Cluster) HangAttrd(on *machine.Node, hung bool) {
	if a := c.attrdOf(on); a != nil {
		a.setHung(hung)
	}
}

// DelayAttrd has a node's attrd pass its clients' updates on so much later, from now on.
func (c *Cluster) DelayAttrd(on *machine.Node, delay time.Duration) {
	c.nodes[on.Index].attrdDelay = delay
}

// DelayCIBSave has a node's CIB reach its disk so much later, from now on.
func (c *Cluster) DelayCIBSave(on *machine.Node, delay time.Duration) {
	c.nodes[on.Index].saveDelay = delay
}

// DelayPromotion adds a resource that goes with the primary, and takes so long to start. Pacemaker starts it between
// the notification and the promotion.
func (c *Cluster) DelayPromotion(start time.Duration) { c.slowStart = start }

// LoseWrittenAttributes erases a node's attributes from the CIB while attrd takes them for written.
func (c *Cluster) LoseWrittenAttributes(of *machine.Node) {
	if d := c.nodes[of.Index].daemons; d != nil {
		d.eraseAttributes(d.node)
	}
}

// CrashPacemaker kills Pacemaker and its actions on a node, and has it restarted. Resources go on running; the node is
// fenced unless it joins again first.
func (c *Cluster) CrashPacemaker(on *machine.Node) {
	if d := c.nodes[on.Index].daemons; d != nil {
		d.withCorosync = false
		d.exit()
		c.Start(on)
	}
}

// SetFencing sets how the fence devices behave from now on. A DC that has given up on them tries again, as when the
// administrator asks for it.
func (c *Cluster) SetFencing(f Fencing) {
	c.fencing = f
	for _, n := range c.nodes {
		if d := n.daemons; d != nil && d.leader != nil && d.leader.fenceFailures > 0 {
			d.leader.fenceFailures = 0
			d.abort("the fence device has been repaired")
		}
	}
}

// NoticeLate has a node that is cut off now keep its membership and its quorum so much longer than the others need to
// drop it.
func (c *Cluster) NoticeLate(on *machine.Node, by time.Duration) {
	n := c.nodes[on.Index]
	n.unaware.Stop()
	n.unaware = c.world.After(c.tokenTimeout()+c.consensusTimeout()+by, c.reform)
}

// KillCorosync kills a node's Corosync. Pacemaker ends at once and stops nothing (crmd_cs_destroy); the others wait for
// the token.
func (c *Cluster) KillCorosync(on *machine.Node) {
	n := c.nodes[on.Index]
	if n.corosync == nil || !n.Running() {
		return
	}
	if d := n.daemons; d != nil {
		d.withCorosync = false
		d.exit()
	}
	n.corosync = nil
	c.checkRings()
}
