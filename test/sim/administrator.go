package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/host"
	"pgsqlms/test/sim/machine"
)

// This file has an administrator's work: that which a plan orders as if it were a fault, and the repairs that need a
// person.

// console returns a node at which a command is typed: the DC, or else any on which Pacemaker runs, or else the first.
func (c *cluster) console() *machine.Node {
	if dc := c.pacemaker.DC(); dc != nil {
		return dc
	}
	for _, n := range c.nodes {
		if n.Running() && c.pacemaker.IsUp(n.Node) {
			return n.Node
		}
	}
	return c.world.Nodes[0]
}

// attendEvery is how often the administrator looks at a cluster that is not calm.
const attendEvery = 8 * time.Second

// attendUntil is pollUntil while the administrator repairs what needs a person.
func (c *cluster) attendUntil(limit time.Duration, done func() bool) bool {
	next := c.world.Elapsed() + attendEvery
	return c.pollUntil(limit, func() bool {
		if now := c.world.Elapsed(); now >= next {
			next = now + attendEvery
			c.attend()
		}
		return done()
	})
}

func (c *cluster) attend() {
	c.restoreSetup()
	dc := c.pacemaker.DC()
	if dc == nil || !c.pacemaker.Idle() {
		return
	}
	primary := c.primary()
	for _, n := range c.nodes {
		switch {
		case !c.canBeAttended(n):
		case c.shutdownHangs(n):
			n.Notef("the administrator reboots the node, whose shutdown hangs")
			n.PowerOff()
			c.world.After(attendEvery, n.boot)
		case c.isLeftAlone(n):
		case primary != nil && n != primary && !c.onlyVotes(n) && c.needsRejoin(n, primary):
			c.attendDiverged(n, primary)
		case c.locksInWAL(dc, n):
			c.allowPromotion(dc, n)
		case c.rejoinBlocksElection(n):
			// A rejoin refuses without a primary. The status then says to delete its constraint (diagnosis.Removal).
			c.pacemaker.Unban(dc, crm.RejoinID(c.clone, n.Name))
		case !n.server.running() && c.pacemaker.FailCount(dc, n.Node) > 0:
			// An automatic repair that only waits is no reason to stand by. The status asks to start a node for which
			// an election waits, and a refused rejoin names this command.
			n.Notef("the administrator cleans up the failures")
			c.pacemaker.Cleanup(dc, n.Node)
		}
	}
}

// attendDiverged rejoins a node, unless an automatic repair does. If the primary has outlived its fencing and a
// successor, the node may hold acknowledged commits, and the primary is switched off instead.
func (c *cluster) attendDiverged(n, primary *node) {
	switch {
	case primary.liedAt > primary.promotedAt && c.ledger.current.node != primary:
		primary.Notef("the administrator reboots the node, which was reported as fenced")
		primary.PowerOff()
		c.world.After(attendEvery, primary.boot)
	case !n.runs(metadata.RepairProcess) || c.needsPerson(n, primary):
		n.Start(rejoinProcess, c.rejoinByHand)
	}
}

// canBeAttended reports whether a node is up, and neither a rejoin nor a fault is at work there.
func (c *cluster) canBeAttended(n *node) bool {
	return !n.rejoins() && n.Running() && c.pacemaker.IsUp(n.Node) && n.harms <= 0
}

// shutdownHangs reports whether an idle Pacemaker has not left a node that is wanted back. It cannot stop the virtual
// IP before the next promotion, which may need that node.
func (c *cluster) shutdownHangs(n *node) bool {
	return c.pacemaker.ShutsDown(n.Node) && n.heldStopped == 0 && c.primary() == nil
}

// rejoinBlocksElection reports whether an election waits for a node that the constraint of a rejoin keeps stopped.
func (c *cluster) rejoinBlocksElection(n *node) bool {
	return c.primary() == nil && c.hasConstraint(crm.RejoinID(c.clone, n.Name)) &&
		c.awaits(func(other *node) bool { return other == n })
}

func (n *node) runs(process string) bool {
	return slices.ContainsFunc(n.Processes(), func(p *machine.Process) bool { return p.Name == process })
}

// rejoins reports whether the administrator's command or an automatic repair is at work on the node.
func (n *node) rejoins() bool {
	return n.runs(rejoinProcess) || slices.ContainsFunc(n.host.Locks(), func(l host.Lock) bool {
		return l.File == rejoinLock
	})
}

// needsRejoin reports whether pgsqlms status would advise that command.
func (c *cluster) needsRejoin(n, primary *node) bool {
	lost := c.postgres.IsOtherSystem(n.Node) || c.postgres.Diverged(n.Node, primary.Node) ||
		c.postgres.LacksWAL(n.Node, primary.Node)
	return lost || c.postgres.NeedsLostWAL(n.Node, primary.Node) || c.failsForDamage(n) || c.rejoinUnfinished(n)
}

// needsPerson reports whether an automatic repair may leave a node alone: a rejoin is unfinished, no history shows its
// divergence, it has another database, or it needs a clone.
func (c *cluster) needsPerson(n, primary *node) bool {
	return c.rejoinUnfinished(n) || c.hidesDivergence(n, primary) || c.postgres.IsOtherSystem(n.Node) ||
		c.postgres.NeedsClone(n.Node, primary.Node)
}

func (c *cluster) rejoinUnfinished(n *node) bool {
	return c.postgres.IsRejoining(n.Node) || c.hasConstraint(crm.RejoinID(c.clone, n.Name))
}

func (c *cluster) hasConstraint(id string) bool {
	for _, l := range c.pacemaker.Constraints(c.console()) {
		if l.ID == id {
			return true
		}
	}
	return false
}

// restoreSetup starts Pacemaker where it has ended by itself, and takes back what the administrator has set and no
// longer wants: that may have failed, or an older CIB may have brought it back. Without an administrator, the agents
// remove the constraints.
func (c *cluster) restoreSetup() {
	for _, n := range c.nodes {
		if n.Running() && n.heldStopped == 0 && !c.pacemaker.IsUp(n.Node) {
			c.pacemaker.Start(n.Node)
		}
	}
	dc := c.pacemaker.DC()
	if dc == nil {
		return
	}
	state := c.pacemaker.State(dc)
	for _, n := range c.nodes {
		if found, _ := state.Node(n.Name); found.Standby && n.heldStandby == 0 {
			c.pacemaker.SetStandby(dc, n.Node, false)
		}
	}
	c.rejoinRemoved(dc)
	if state.Maintenance && c.maintenance == 0 {
		c.pacemaker.SetMaintenance(dc, false)
	}
	if c.commands == 0 && !c.unattended() {
		c.removeCommandsConstraints(dc)
	}
}

func (c *cluster) removeCommandsConstraints(dc *machine.Node) {
	for _, l := range c.pacemaker.Constraints(dc) {
		if crm.IsRestartBan(l.ID) || strings.HasPrefix(l.ID, "cli-") || c.isOfFinishedRejoin(l.ID) {
			c.pacemaker.Unban(dc, l.ID)
		}
	}
}

// isOfFinishedRejoin reports whether an older CIB has brought back the constraint of the administrator's rejoin. With a
// primary, attend runs that command again. With automatic repairs, the constraint may be theirs.
func (c *cluster) isOfFinishedRejoin(id string) bool {
	return c.plan.Setup.Repair == "" && c.primary() == nil && slices.ContainsFunc(c.nodes, func(n *node) bool {
		return n.rejoinedByHand && id == crm.RejoinID(c.clone, n.Name)
	})
}

// commandWait is how long a command of the administrator waits for its result at most.
const commandWait = 30 * time.Second

// await has a command go on when its result is there.
func (i *injection) await(done func() bool, then func()) {
	i.commands++
	deadline := i.world.Elapsed() + commandWait
	var look func()
	look = func() {
		if !done() && i.world.Elapsed() < deadline {
			i.world.After(250*time.Millisecond, look)
			return
		}
		i.commands--
		then()
	}
	look()
}

// constrain plays a command that creates a constraint and removes it when done. It ends with the node on which it was
// typed, and leaves the constraint to the agents then. end is told which of the two has happened.
func (i *injection) constrain(
	note crm.CommandNote, on *machine.Node, create func() bool, done func() bool, end func(lost bool),
) bool {
	boots := on.Boots()
	note.Node = on.Name
	if !i.pacemaker.SetPrivate(on, on, note.Name(), note.String()) ||
		!i.pacemaker.SetProperty(on, note.Name(), note.String()) || !create() {
		return false
	}
	lost := func() bool { return !on.On() || on.Boots() != boots }
	i.await(func() bool { return lost() || done() }, func() {
		if lost() {
			end(true)
			return
		}
		on.After(0, func() { // not while it is frozen
			i.pacemaker.Unban(on, note.ID)
			i.pacemaker.SetProperty(on, note.Name(), "")
			i.pacemaker.SetPrivate(on, on, note.Name(), "")
			end(false)
		})
	})
	return true
}

// switchover moves the primary to a standby that streams, as pgsqlms switchover does.
func switchover(i *injection) func() {
	from := i.primary()
	if from == nil || i.commands > 0 {
		return nil
	}
	to := machine.Pick(i.random, i.others(from)...)
	if to.server.streamsFrom() != from.Node || i.isDelayed(to) {
		return nil
	}
	on := i.console()
	if i.fault.With != "" {
		i.lastTarget = i.find(i.fault.With)
		on = i.lastTarget.Node
	}
	note := crm.CommandNote{ID: crm.MoveID(i.clone), On: to.Name, Until: on.Now().Add(moveLifetime)}
	create := func() bool {
		return i.pacemaker.SetTarget(on, to.Node, "true") && i.pacemaker.MoveToTarget(on, to.Node, note.Until)
	}
	end := func(lost bool) {
		if lost {
			i.move.lostAt = i.world.Elapsed()
		} else {
			i.pacemaker.SetTarget(on, to.Node, "")
		}
	}
	if i.constrain(note, on, create, func() bool { return i.primary() == to && i.pacemaker.Idle() }, end) {
		i.move = move{to: to, toBoots: to.Boots()}
		from.askedToHandOver = true
		to.Notef("is the target")
	}
	return nil
}

func standbyMode(i *injection) func() {
	i.node.heldStandby++
	i.node.askedToHandOver = true
	i.pacemaker.SetStandby(i.console(), i.node.Node, true)
	return func() {
		if i.node.heldStandby--; i.node.heldStandby == 0 {
			i.pacemaker.SetStandby(i.console(), i.node.Node, false)
		}
	}
}

// maintenance is not begun while the cluster is being stopped on a node, nor is that stopped during maintenance:
// PostgreSQL would run on there, unknown to Pacemaker.
func maintenance(i *injection) func() {
	if slices.ContainsFunc(i.nodes, func(n *node) bool { return n.heldStopped > 0 }) {
		return nil
	}
	i.maintenance++
	i.pacemaker.SetMaintenance(i.console(), true)
	return func() {
		if i.maintenance--; i.maintenance == 0 {
			i.pacemaker.SetMaintenance(i.console(), false)
		}
	}
}

// restart does what pgsqlms restart does: it asks the primary's agent, and has Pacemaker stop a standby.
func restart(i *injection) func() {
	n := i.node
	if n == i.primary() {
		// a smaller one is a reason for a restart in place
		i.postgres.AlterSystem(n.Node, "max_connections", strconv.Itoa(100-i.result.Injected))
		n.Start("pgsqlms restart", func(p *machine.Process) int {
			if report, err := i.postgres.Open(p)(pg.Config{}).Report(p.Context()); err == nil {
				request := fmt.Sprintf("%d@%d", report.Started.UnixMicro(), n.Now().Unix())
				i.pacemaker.SetPrivate(n.Node, n.Node, crm.RestartAttribute(i.resource), request)
			}
			return 0
		})
		return nil
	}
	on := i.console()
	note := crm.CommandNote{
		ID: crm.RestartBanID(i.clone, n.Name), On: n.Name, Until: on.Now().Add(2 * commandWait),
	}
	ban := func() bool { return i.pacemaker.Ban(on, note.ID, n.Node, note.Until) }
	i.constrain(note, on, ban, func() bool { return !n.server.running() && i.pacemaker.Idle() }, func(bool) {})
	return nil
}

// stopNode stops Pacemaker, and perhaps Corosync.
func stopNode(i *injection) func() {
	if i.inMaintenance() {
		return nil
	}
	n := i.node
	n.heldStopped++
	n.askedToHandOver = true
	machine.Pick(i.random, i.pacemaker.StopPacemaker, i.pacemaker.StopCluster)(n.Node)
	return func() { i.startAgain(n) }
}

func coldStart(i *injection) func() {
	if i.inMaintenance() {
		return nil
	}
	for _, n := range i.nodes {
		n.heldStopped++
		n.askedToHandOver = true
		i.world.After(i.random.Between(0, machine.Pick(i.random, 0, 3*time.Second)), func() {
			i.pacemaker.StopCluster(n.Node)
		})
	}
	return func() { i.oneByOne(i.startAgain) }
}

func (c *cluster) inMaintenance() bool {
	return c.maintenance > 0 || slices.ContainsFunc(c.nodes, func(n *node) bool {
		return c.pacemaker.IsUp(n.Node) && c.pacemaker.State(n.Node).Maintenance
	})
}

// startAgain leaves a Pacemaker that is still stopping to restoreSetup.
func (c *cluster) startAgain(n *node) {
	if n.heldStopped--; n.heldStopped == 0 && n.Running() && !c.pacemaker.IsUp(n.Node) {
		c.pacemaker.Start(n.Node)
	}
}

func abortTransition(i *injection) func() {
	i.pacemaker.SetUnrelatedAttribute(i.node.Node)
	return nil
}

func reconfigure(i *injection) func() {
	i.pacemaker.ChangeConfiguration(i.node.Node)
	return nil
}
