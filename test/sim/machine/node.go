package machine

import "time"

// Node is one computer.
type Node struct {
	World *World
	Name  string
	Index int // in World.Nodes
	// DataDisk holds the data directory and its WAL, SystemDisk the CIB and /var/lib/pgsqlms.
	DataDisk, SystemDisk *Disk
	// Slowdown is the factor by which load makes calls take longer.
	Slowdown int

	on, frozen bool
	boots      int
	offset     time.Duration // of the clock
	held       []*Timer      // due, but waiting for a thaw or a disk
	processes  []*Process
}

// On reports whether the node has power. It may be frozen.
func (n *Node) On() bool { return n.on }

// Frozen reports whether the node has power but does nothing, like a virtual machine that is paused.
func (n *Node) Frozen() bool { return n.frozen }

// Running reports whether the node has power and is not frozen.
func (n *Node) Running() bool { return n.on && !n.frozen }

// Boots returns how often the node has been booted.
func (n *Node) Boots() int { return n.boots }

// Now returns the time of day on the node's clock.
func (n *Node) Now() time.Time { return n.World.Now().Add(n.offset) }

// Processes returns the living processes, the oldest first. The caller must not change the slice.
func (n *Node) Processes() []*Process { return n.processes }

// After runs f on this node when d has passed. It waits for the end of a freeze, and never runs if the power is lost
// before.
func (n *Node) After(d time.Duration, f func()) *Timer {
	return n.World.set(d, &Timer{run: f, node: n, boot: n.boots})
}

// Boot gives the node power, unless it has some.
func (n *Node) Boot() {
	if n.on {
		return
	}
	n.on = true
	n.boots++
	n.Notef("boots")
	n.World.changed(Booted, n)
}

// PowerOff ends the node's processes and timers, a freeze, and the hanging of its disks. No function of Process.OnExit
// runs.
func (n *Node) PowerOff() {
	if !n.on {
		return
	}
	n.on, n.frozen, n.DataDisk.hung, n.SystemDisk.hung = false, false, false, false
	for _, p := range n.processes {
		p.die()
	}
	n.processes, n.held = nil, nil
	n.Notef("loses power")
	n.World.changed(PoweredOff, n)
}

// Freeze holds back the node's timers and calls. Deadlines go on, as they do for a process under SIGSTOP.
func (n *Node) Freeze() {
	if n.Running() {
		n.frozen = true
		n.Notef("freezes")
		n.World.changed(Frozen, n)
	}
}

// Thaw ends a freeze.
func (n *Node) Thaw() {
	if n.frozen {
		n.frozen = false
		n.release()
		n.Notef("thaws")
		n.World.changed(Thawed, n)
	}
}

// JumpClock sets the node's clock forward by d, or back.
func (n *Node) JumpClock(d time.Duration) {
	n.offset += d
	n.World.changed(ClockJumped, n)
}

// release puts the held timers back into the queue, in their order.
func (n *Node) release() {
	held := n.held
	n.held = nil
	for _, t := range held {
		t.order = 0
		n.World.set(0, t)
	}
}

// Disk is storage that can hang. What it holds, and what of that is flushed, is the business of the models.
type Disk struct {
	node *Node
	hung bool
}

// Hung reports whether the disk hangs.
func (d *Disk) Hung() bool { return d.hung }

// SetHung has the disk hang, or work again.
func (d *Disk) SetHung(hung bool) {
	if d.hung != hung && d.node.on {
		d.hung = hung
		d.node.release()
		d.node.World.changed(DiskChanged, d.node)
	}
}

// After is Node.After for the end of a read or a write: it also waits while the disk hangs.
func (d *Disk) After(wait time.Duration, f func()) *Timer {
	return d.node.World.set(wait, &Timer{run: f, node: d.node, boot: d.node.boots, disk: d})
}
