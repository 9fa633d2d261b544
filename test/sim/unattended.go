package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// This file checks the second guarantee of docs/data-safety.md. Some clusters are set up as pgsqlms init does it, and no administrator
// cleans up or rejoins there. Each exception in this file stands in the manual, under "Exceptions".

const (
	// writesWithin is the guarantee's minute. It counts from the last fault, and from the end of a replay.
	writesWithin = time.Minute

	// streamsWithin bounds the time until each node that is up streams, from when clients write.
	streamsWithin = 5 * time.Minute

	// slowFactor is by how much slowness may delay both.
	slowFactor = 5

	// confirmedAfter is how long a standby streams until its monitors have had the primary confirm its record.
	confirmedAfter = 8 * time.Second
)

var (
	// absences keep a node away, and do nothing to the others.
	absences = []Kind{PowerLoss, StopNode, StandbyMode}

	// slowness delays the cluster, and must not keep it from coming back.
	slowness = []Kind{Load, SlowCIB, AttrdSlow, SlowReplay, SlowResource, FencingSlow, Lag}

	// outsideGuarantee are the faults that the guarantee rules out: disks keep what was flushed, and fencing works.
	outsideGuarantee = []Kind{DamagedWAL, FencingLies}
)

// asInitMakesIt returns the setup with the parameters, operations and address of pgsqlms init.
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
	begun       bool          // the checks have looked at the cluster
	needsPerson bool          // Pacemaker has omitted a fencing
	lastExcused time.Duration // when the guarantee last did not apply
	lastSlow    time.Duration // when slowness last went on
}

// nodeComeback is what they remember of a node.
type nodeComeback struct {
	lastWell   time.Duration // when it last streamed, or was not expected to
	lastApart  time.Duration // when it last neither streamed nor took writes
	setAside   bool          // Pacemaker has stopped it while it had a quorum, and it has not been confirmed since
	needsClone bool          // WAL that it needs was gone when it should have begun to stream
	attended   bool          // for that reason the administrator looks after it
}

// unattended reports whether the cluster has to do without an administrator's repairs.
func (c *cluster) unattended() bool { return c.plan.Setup.Init && !c.comeback.needsPerson }

// isLeftAlone reports whether that holds for a node.
func (c *cluster) isLeftAlone(n *node) bool { return c.unattended() && !n.attended }

// checkComeback looks at a cluster that init has made.
func (c *cluster) checkComeback() {
	b, now := &c.comeback, c.world.Elapsed()
	b.needsPerson = b.needsPerson || slices.ContainsFunc(c.nodes, func(n *node) bool { return n.liedAt != never })
	if !c.unattended() {
		return
	}
	b.begun = true
	if c.goesOn(func(k Kind) bool { return slices.Contains(slowness, k) }) {
		b.lastSlow = now
	}
	c.noteConfirmed()
	if !c.faultsHaveStopped() || !c.majorityHasProof() {
		b.lastExcused = now
	}
	c.checkWrites()
	c.checkStreaming()
}

// goesOn reports whether a fault of such a kind lasts yet.
func (c *cluster) goesOn(such func(Kind) bool) bool {
	return slices.ContainsFunc(c.ongoing, func(o *ongoing) bool { return o.timer.Pending() && such(o.fault.Kind) })
}

// faultsHaveStopped reports whether all that is left are slowness, nodes that are away, and what no cluster is without.
func (c *cluster) faultsHaveStopped() bool {
	tolerated := slices.Concat(absences, slowness, []Kind{ManyAborts, CIBSavedLate})
	return c.world.Elapsed() > c.lastFault+progressEvery && c.commands == 0 && c.isAsConfigured() &&
		!c.goesOn(func(k Kind) bool { return !slices.Contains(tolerated, k) })
}

// isAsConfigured reports whether Pacemaker runs wherever it should, and has the modes that the administrator wants: see restoreSetup.
func (c *cluster) isAsConfigured() bool {
	dc := c.pacemaker.DC()
	if dc == nil {
		return false
	}
	state := c.pacemaker.State(dc)
	return !state.Maintenance && !slices.ContainsFunc(c.nodes, func(n *node) bool {
		shown, _ := state.Node(n.Name)
		wanted := n.heldOff+n.heldStopped == 0
		return wanted != c.pacemaker.IsUp(n.Node) || c.pacemaker.ShutsDown(n.Node) || shown.Standby != (n.heldStandby > 0)
	})
}

// majorityHasProof reports whether the nodes that are up are a majority, can prove that they hold every commit, and may run a primary
// that has them.
func (c *cluster) majorityHasProof() bool {
	up := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.heldOff+n.heldStopped > 0 })
	switch primary := c.primary(); {
	case 2*len(up) <= len(c.nodes) || c.pacemaker.StartsAwaitProbe():
		return false
	case primary != nil:
		return true
	case len(up) < len(c.nodes)-1: // a commit may be on the primary and one standby alone
		return false
	case slices.ContainsFunc(up, func(n *node) bool { return c.postgres.Replays(n.Node) }):
		return false
	case slices.ContainsFunc(up, func(n *node) bool { return n.heldStandby > 0 && !c.hasSpareCopy(n, up) }):
		return false
	}
	isRejoining := func(n *node) bool { return c.postgres.IsRejoining(n.Node) }
	return !c.mayMissPrimary(up) || !slices.ContainsFunc(up, isRejoining) && c.rememberAbsent(up)
}

// mayMissPrimary reports whether a node that is not up was the primary, has been a candidate since, or could have been promoted by its
// own vote alone. A node whose data are being replaced gives no vote either.
func (c *cluster) mayMissPrimary(up []*node) bool {
	r, err := c.recordOn(c.pacemaker.DC())
	silent := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return slices.Contains(up, n) && !c.postgres.IsRejoining(n.Node) })
	return len(silent) > 1 || slices.ContainsFunc(silent, func(n *node) bool {
		isCandidate := func(voter *node) bool { return voter.host.Stored().VotedFor[n.Name] != 0 }
		return err != nil || n.Name == r.Node || slices.Contains(r.Successors(), n.Name) || slices.ContainsFunc(up, isCandidate) ||
			r.SettledBy([]string{n.Name})
	})
}

// hasSpareCopy reports whether the files of a node in standby mode can be read, and a node that may run has all of their WAL.
func (c *cluster) hasSpareCopy(n *node, up []*node) bool {
	return c.filesCanVote(c.pacemaker.DC(), n) && slices.ContainsFunc(up, func(other *node) bool {
		return other.heldStandby == 0 && c.holdsAllOf(other, up)
	})
}

// rememberAbsent reports whether the nodes that are up know that the absent one has not been without a synchronous standby. They do
// not if it had begun to, or if too many of them were stopped beside it.
func (c *cluster) rememberAbsent(up []*node) bool {
	r, err := c.recordOn(c.pacemaker.DC())
	remembering := slices.DeleteFunc(slices.Clone(up), func(n *node) bool { return n.setAside })
	return err == nil && !r.Alone() && 2*len(remembering) > len(c.nodes)
}

// noteStop is called when Pacemaker stops an instance. Unless that has failed, its node goes on counting if no primary stays,
// and in standby mode while another standby runs.
func (c *cluster) noteStop(n *node, lists ocf.Notification) {
	primaryStays := slices.ContainsFunc(lists.Promoted, func(name string) bool { return !slices.Contains(lists.Demote, name) })
	otherRuns := slices.ContainsFunc(c.others(n), func(other *node) bool { return !other.heldAway() && other.server.streamsFrom() != nil })
	counts := (!primaryStays || n.heldStandby > 0 && otherRuns) && !c.hasFailed(n.Node, n)
	if c.comeback.begun && c.pacemaker.Quorate(n.Node) && !c.pacemaker.ShutsDown(n.Node) && !counts {
		n.setAside = true
	}
}

// noteConfirmed ends that for the nodes that have taken part in the replication for some monitors. Of two nodes, one that is away
// is the last standby, and no majority remembers for it.
func (c *cluster) noteConfirmed() {
	now, primary := c.world.Elapsed(), c.primary()
	for _, n := range c.nodes {
		if len(c.nodes) == 2 && n.heldAway() {
			n.setAside = true
		}
		if primary == nil || n != primary && !c.streamsFrom(n, primary) || !c.faultsHaveStopped() {
			n.lastApart = now
		} else if now > n.lastApart+c.delayed(confirmedAfter, n.lastApart) {
			n.setAside = false
		}
	}
}

// delayed returns a time limit, or a longer one if there was slowness since a moment.
func (c *cluster) delayed(limit, since time.Duration) time.Duration {
	if c.comeback.lastSlow >= since {
		return slowFactor * limit
	}
	return limit
}

// owesWrites reports whether the guarantee applies, and no commit has been acknowledged since it does.
func (c *cluster) owesWrites() bool {
	now := c.world.Elapsed()
	return c.unattended() && now > c.comeback.lastExcused+progressEvery && now > c.ledger.last.acknowledged+2*c.plan.Setup.CommitEvery
}

func (c *cluster) checkWrites() {
	since := max(c.comeback.lastExcused, c.ledger.last.acknowledged)
	if waited := c.world.Elapsed() - since; waited > c.delayed(writesWithin, since) {
		c.violate(NoWrites, "for %s: %s", waited.Round(time.Second), c.describe())
	}
}

func (c *cluster) checkStreaming() {
	now, primary := c.world.Elapsed(), c.primary()
	for _, n := range c.nodes {
		if primary == nil || n == primary || n.heldAway() || c.streamsFrom(n, primary) || c.postgres.Replays(n.Node) {
			n.lastWell = now
		}
		since := max(n.lastWell, c.comeback.lastExcused)
		switch {
		case primary != nil && (n == primary || c.streamsFrom(n, primary)):
			n.needsClone, n.attended = false, false
		case since == now, n.attended:
		case now-since <= c.delayed(writesWithin, since):
			n.needsClone = c.postgres.NeedsClone(n.Node, primary.Node)
		case now-since <= c.delayed(streamsWithin, since):
		case n.needsClone: // which repair=rewind does not allow
			n.attended = true
		default:
			c.violate(StaysOut, "%s, for %s: %s", n.Name, (now - since).Round(time.Second), c.describe())
		}
	}
}

// checkFirstAttempt reports a promotion that fails after the mere loss of the primary's node, however slow the others are.
func (c *cluster) checkFirstAttempt(r pacemaker.Result) {
	if !c.unattended() || r.Task != scheduler.Promote || r.Code == ocf.Success {
		return
	}
	last, whole := c.ledger.last.node, c.progress.lastWhole
	othersStay := !slices.ContainsFunc(c.others(last), func(n *node) bool { return n.lastAway >= whole || n.setAside })
	record, err := c.recordOn(r.Node)
	if othersStay && last.heldOff > 0 && err == nil && !record.Alone() && c.onlyFaults(whole, slices.Concat(slowness, []Kind{PowerLoss})...) {
		c.violate(SlownessFails, "on %s: %s", r.Node.Name, r.Reason)
	}
}
