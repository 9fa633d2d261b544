package sim

import (
	"slices"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
)

// This file checks the second guarantee of docs/data-safety.md. Some clusters are set up as pgsqlms init does it, and
// no administrator cleans up or rejoins there. Each exception in this file stands in docs/reference-limits.md or
// docs/dev/rare-limits.md, whose headings are the names in quotes.

const (
	// writesWithin is the guarantee's minute. It counts from the last fault, on a stopwatch.
	writesWithin = time.Minute

	// streamsWithin bounds the time until each node that is up streams, from when clients write.
	streamsWithin = 5 * time.Minute
)

var (
	// absences keep a node away, and do nothing to the others.
	absences = []Kind{PowerLoss, StopNode, StandbyMode, Removal}

	// slowness delays the cluster, and must not keep it from coming back.
	slowness = []Kind{Load, SlowCIB, AttrdSlow, SlowReplay, SlowResource, FencingSlow, Lag, ArchiveAway}
)

// asInitMakesIt returns the setup with the operations and address of pgsqlms init, sync=prefer and repair=rewind.
// See withDefaults for the other values.
func (s Setup) asInitMakesIt(r *machine.Rand) Setup {
	made := DefaultSetup()
	made.KeptHosts = true
	made.Init, made.Nodes, made.List = true, machine.Pick(r, 2, 3, 3, 3, 3, 3, 4, 5), ""
	made.Sync, made.Repair = metadata.SyncPrefer, metadata.RepairRewind
	made.CommitEvery = s.CommitEvery
	return made
}

// comeback is what these checks remember.
type comeback struct {
	needsPerson   bool          // Pacemaker has omitted a fencing, and not all nodes have streamed since
	lastExcused   time.Duration // when the guarantee last did not apply
	withoutWrites stopwatch
}

// nodeComeback is what they remember of a node.
type nodeComeback struct {
	withoutStream stopwatch
	needsClone    bool // WAL that it needs was gone when it should have begun to stream
	attended      bool // for that reason the administrator looks after it
}

// unattended reports whether the cluster has to do without an administrator's repairs.
func (c *cluster) unattended() bool { return c.plan.Setup.Init && !c.comeback.needsPerson }

// isLeftAlone reports whether that holds for a node.
func (c *cluster) isLeftAlone(n *node) bool { return c.unattended() && !n.attended }

// checkComeback looks at a cluster that init has made. primary may be nil.
func (c *cluster) checkComeback(primary *node, undisturbed bool) {
	b, now := &c.comeback, c.world.Elapsed()
	unfenced := slices.ContainsFunc(c.nodes, func(n *node) bool { return n.liedAt != never })
	b.needsPerson = unfenced || b.needsPerson && c.progress.lastWhole < now
	applies := c.unattended() && undisturbed && c.canHaveQuorum() && !c.awaitsProbe() &&
		(primary != nil || c.owedWinner(c.expectedVoters()) != nil)
	owed := applies && !c.awaitsSecondDisk(primary)
	if !owed {
		b.lastExcused = now
	}
	if !owed || now < c.ledger.last.acknowledged+progressEvery {
		b.withoutWrites = stopwatch{}
	} else if c.advance(&b.withoutWrites) > writesWithin {
		c.violate(NoWrites, "%s: %s", b.withoutWrites, c.describe())
	}
	for _, n := range c.nodes {
		c.checkStreaming(n, primary, applies)
	}
}

// goesOn reports whether a fault of such a kind lasts yet.
func (c *cluster) goesOn(such func(Kind) bool) bool {
	return slices.ContainsFunc(c.ongoing, func(o *ongoing) bool { return o.timer.Pending() && such(o.fault.Kind) })
}

// faultsHaveStopped reports whether all that is left are slowness, nodes that are away, and what no cluster is without.
func (c *cluster) faultsHaveStopped() bool {
	tolerated := slices.Concat(absences, slowness, []Kind{ManyAborts, CIBSavedLate, FencingLies, StateLost})
	return c.world.Elapsed() > c.lastFault+progressEvery && c.commands == 0 && c.isAsConfigured() &&
		!c.goesOn(func(k Kind) bool { return !slices.Contains(tolerated, k) })
}

// isAsConfigured reports whether Pacemaker runs or starts wherever it should, and has the modes that the administrator
// wants: see restoreSetup. The cases are "Pacemaker exits", "Shutdown hangs", "Mode left on" and "Change undone by a
// returning node".
func (c *cluster) isAsConfigured() bool {
	console := c.console()
	return !c.pacemaker.InMaintenanceMode(console) && !slices.ContainsFunc(c.nodes, func(n *node) bool {
		return n.isWanted() != (c.pacemaker.IsUp(n.Node) || c.isBooting(n)) || c.pacemaker.ShutsDown(n.Node) ||
			n.joinedAt > 0 && c.isRemoved(n) ||
			c.pacemaker.IsUp(console) && c.pacemaker.InStandbyMode(console, n.Node) != (n.heldStandby > 0)
	})
}

// isWanted reports whether no fault keeps Pacemaker from running on the node.
func (n *node) isWanted() bool { return n.heldOff+n.heldStopped == 0 }

// canHaveQuorum reports whether the faults leave enough nodes. One of two keeps its quorum, but cannot gain one alone.
// It is not enough while Corosync keeps the quorum on the other node, too. See "No quorum" and "Only Corosync runs".
func (c *cluster) canHaveQuorum() bool {
	wanted := count(c.nodes, (*node).isWanted)
	differs := func(n *node) bool { return n.isWanted() != c.pacemaker.Quorate(n.Node) }
	return 2*wanted > len(c.nodes) || len(c.nodes) == 2 && wanted == 1 && !slices.ContainsFunc(c.nodes, differs)
}

// awaitsProbe reports whether no instance is started because a fault has left only Corosync running on a node.
// That is the case "Only Corosync runs".
func (c *cluster) awaitsProbe() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.heldStopped > 0 }) &&
		c.pacemaker.StartsAwaitProbe()
}

// expectedVoters returns the nodes whose vote the agent can get without a person, whether PostgreSQL runs there or not.
func (c *cluster) expectedVoters() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		return !n.isWanted() || c.postgres.IsRejoining(n.Node) || n.heldStandby > 0 && !c.filesCanVote(n)
	})
}

// owesWrites reports whether the guarantee applies, and no commit has been acknowledged since it does.
func (c *cluster) owesWrites() bool {
	now := c.world.Elapsed()
	return c.unattended() && now > c.comeback.lastExcused+progressEvery &&
		now > c.ledger.last.acknowledged+2*c.plan.Setup.CommitEvery
}

// checkStreaming reports a node that stays out beside a primary.
func (c *cluster) checkStreaming(n, primary *node, applies bool) {
	switch {
	case primary != nil && (n == primary || c.streamsFrom(n, primary)):
		n.needsClone, n.attended = false, false
		if !applies || n.informed == c.world.Elapsed() { // a moment of streaming in a loop of restarts does not count
			n.withoutStream = stopwatch{}
		}
	case !applies || n.heldAway() || n.attended || c.onlyVotes(n):
		n.withoutStream = stopwatch{}
	case primary == nil: // NoWrites bounds this pause
	case c.advance(&n.withoutStream) <= writesWithin:
		n.needsClone = c.postgres.NeedsClone(n.Node, primary.Node)
	case n.withoutStream.counted <= streamsWithin:
	case n.needsClone && !c.isClonedByDefault(n, primary):
		n.attended = true // "WAL removed": no re-clone is allowed
	default:
		c.violate(StaysOut, "%s, %s: %s", n.Name, n.withoutStream, c.describe())
	}
}

// checkFirstAttempt reports a promotion that fails after the mere loss of the primary's node, however slow the others
// are.
func (c *cluster) checkFirstAttempt(r pacemaker.Result) {
	if !c.unattended() {
		return
	}
	last, whole := c.ledger.last.node, c.progress.lastWhole
	othersStay := !slices.ContainsFunc(c.others(last), func(n *node) bool { return n.lastAway >= whole })
	if othersStay && last.heldOff > 0 && c.canProveCommits(c.others(last)) &&
		c.onlyFaults(whole, slices.Concat(slowness, []Kind{PowerLoss})...) {
		c.violate(SlownessFails, "on %s: %s", r.Node.Name, r.Reason)
	}
}
