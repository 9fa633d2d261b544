package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

const (
	// startWait bounds the first start of the cluster.
	startWait = 3 * time.Minute

	// lastFaultsWait is how long the faults may go on after the last one has begun.
	lastFaultsWait = 20 * time.Second

	// primaryWait bounds the wait for a primary after the faults. An action that was begun before may take its timeout,
	// two minutes for a demotion, and standbys take their primary for lost after five monitors and 30 s.
	primaryWait = 5 * time.Minute

	// recoveryWait bounds the wait for all standbys. An automatic repair may wait five minutes for other nodes, and
	// then looks only every five minutes. It misses a turn if another node is being repaired just then.
	recoveryWait = 20 * time.Minute
)

// start boots the nodes in any order, and waits until the guarantee holds: a primary's monitor has written the record.
func (c *cluster) start() {
	r := c.world.Rand("first boot")
	for _, n := range c.nodes {
		c.world.After(r.Between(0, 3*time.Second), n.boot)
	}
	ready := func() bool { return c.allStream() && c.recordIsSynchronous() == c.plan.Setup.synchronous() }
	if limit := c.atLeastMonitors(startWait, 6); !c.pollUntil(limit, ready) {
		c.violate(NotRecovered, "it has not started within %s: %s", limit, c.describe())
	}
	c.startCascades()
	c.runUntil(2*c.plan.Setup.StandbyMonitor, func() bool { return c.plan.Early })
	c.informAll()
	c.startClients()
	c.startConsumers()
	c.watchProgress()
}

// atLeastMonitors returns a time limit, or the time of so many monitors if that is longer.
func (c *cluster) atLeastMonitors(limit, monitors time.Duration) time.Duration {
	return max(limit, monitors*c.plan.Setup.StandbyMonitor)
}

func (c *cluster) recordIsSynchronous() bool {
	r, err := c.recordOn(c.lastPrimary().Node)
	return err == nil && r.Synchronous()
}

func (c *cluster) allStream() bool {
	primary := c.primary()
	return primary != nil && c.allStreamFrom(primary)
}

func (c *cluster) allStreamFrom(source *node) bool {
	return !slices.ContainsFunc(c.nodes, func(n *node) bool {
		return n != source && !c.onlyVotes(n) && !c.streamsFrom(n, source)
	})
}

// calm reports whether commits are acknowledged, Pacemaker is idle, and each node streams that no fault is keeping from
// it. At a standby site, Pacemaker is idle.
func (c *cluster) calm() bool {
	if c.site != activeSite {
		return c.pacemaker.Idle() && c.world.Elapsed() > c.lastFault+noticedWithin
	}
	last := c.ledger.last
	return last.node != nil && last.begun >= c.lastFault+time.Second && c.pacemaker.Idle() &&
		(c.faultsLast() || c.allStreamFrom(last.node)) && c.primary() == last.node
}

// faultsLast reports whether a fault goes on, other than one that is a property of the cluster.
func (c *cluster) faultsLast() bool {
	return slices.ContainsFunc(c.ongoing, func(o *ongoing) bool {
		return o.timer.Pending() && (o.fault.For != Forever || !describe(o.fault.Kind).standing)
	})
}

// expectPrimary ends the faults, but for nodes that stay away, and checks that there is a primary without a person's
// help, or a status that says for whom the cluster waits.
func (c *cluster) expectPrimary() {
	c.pollUntil(lastFaultsWait, func() bool { return !c.faultsLast() })
	c.endFaults(func(f Fault) bool { return f.For != Forever || !describe(f.Kind).takesNodeAway })
	c.lastFault = c.world.Elapsed()
	c.world.Notef("the faults are over")
	limit := c.atLeastMonitors(primaryWait, 12)
	settled := c.pollUntil(limit, func() bool {
		c.restoreSetup()
		if c.pendingFences > 0 {
			c.lastFault = c.world.Elapsed()
		}
		// a fenced node boots again
		mayComeBack := c.unattended() && c.primary() == nil && c.world.Elapsed() < c.lastFault+writesWithin
		if c.world.Elapsed() < c.lastFault+noticedWithin || mayComeBack || c.owesWrites() {
			return false
		}
		return c.primary() != nil && c.pacemaker.Idle() || c.mayLackPrimary()
	})
	if !settled {
		c.violate(NoPrimary, "%s after the faults: %s", limit, c.describe())
	}
}

// mayLackPrimary reports whether the cluster shows a good reason for having none.
func (c *cluster) mayLackPrimary() bool {
	return c.awaitsAbsentNode() || c.awaitsEligibleNode() || c.nothingCanRun() || c.awaitsAsynchronousPrimary() ||
		c.tookUnfencedPrimaryForOutsider() || c.awaitsLostData()
}

// noticedWithin is the time in which Corosync notices the last fault.
const noticedWithin = 5 * time.Second

// awaitsAbsentNode reports whether a status says that the election waits, and names a node that indeed cannot vote,
// and whether the nodes that can vote need it.
func (c *cluster) awaitsAbsentNode() bool {
	if !c.awaits(func(n *node) bool { return !n.server.answers() && !c.onlyVotes(n) }) {
		return false
	}
	voters := slices.DeleteFunc(c.expectedVoters(), func(n *node) bool {
		return !n.server.answers() || c.mayLackConfirmedWAL(n)
	})
	return c.owedWinner(voters) == nil
}

// awaitsAsynchronousPrimary reports whether a status says that no standby is current, and no promotion is owed.
func (c *cluster) awaitsAsynchronousPrimary() bool {
	return c.noStandbyIsCurrent() && !c.lastTerm.node.server.answers()
}

func (c *cluster) noStandbyIsCurrent() bool {
	return c.primary() == nil && !c.plan.Setup.synchronous() && slices.ContainsFunc(c.nodes, func(n *node) bool {
		return election.StatusCodeOf(c.pacemaker.Status(c.console(), n.Node)) == election.StatusNoneWithinLimit
	})
}

// awaitsDamagedNode reports whether the election waits for a node that its damaged WAL keeps from starting, or from
// becoming consistent, or whose data a rejoin has left half replaced. Only sync_guard=false ends that, which gives up
// the guarantee. If all other nodes that may be the primary have diverged from that one, they may show their divergence
// instead, or that PostgreSQL refuses to start, or the election's status names them.
func (c *cluster) awaitsDamagedNode() bool {
	damaged := func(n *node) bool {
		return c.failsForDamage(n) || c.staysInconsistent(n) || c.postgres.IsRejoining(n.Node) && !n.rejoins()
	}
	isOnlyCopy := func(n *node) bool {
		return damaged(n) && !slices.ContainsFunc(c.others(n), func(other *node) bool {
			return !c.showsDivergence(other) && c.mayBePrimary(other) && !c.failsForFork(other, n) &&
				!c.isNamedAsDiverged(other)
		})
	}
	return c.primary() == nil && (c.awaits(damaged) || slices.ContainsFunc(c.nodes, isOnlyCopy))
}

// awaitsReplacedData reports whether the election waits for a node whose data are half replaced, and that may have been
// the primary. Its repair cannot end without a primary.
func (c *cluster) awaitsReplacedData() bool {
	return c.primary() == nil && c.awaits(func(n *node) bool { return c.postgres.IsHalfReplaced(n.Node) }) &&
		c.owedWinner(c.expectedVoters()) == nil
}

// staysInconsistent reports whether a node's damaged WAL ends before it could accept connections. Its monitors fail,
// and say so.
func (c *cluster) staysInconsistent(n *node) bool {
	return n.damagedAt != never && c.postgres.EndsBeforeConsistency(n.Node)
}

// failsForFork reports whether Pacemaker has given up starting a node whose WAL has forked from another's.
func (c *cluster) failsForFork(n, other *node) bool {
	return c.haveForked(n, other) && !n.server.running() && c.pacemaker.FailCount(c.console(), n.Node) >= crm.Infinity
}

// haveForked reports whether each of two nodes has WAL that the other lacks.
func (c *cluster) haveForked(n, other *node) bool {
	return c.postgres.Diverged(n.Node, other.Node) && c.postgres.Diverged(other.Node, n.Node)
}

// isNamedAsDiverged reports whether a node's WAL has left the last primary's history, and the election that waits names
// it. Without a primary such a node keeps running.
func (c *cluster) isNamedAsDiverged(n *node) bool {
	return c.hasLeftHistory(n) && c.awaits(func(named *node) bool { return named == n })
}

func (c *cluster) showsDivergence(n *node) bool {
	return election.StatusCodeOf(c.pacemaker.Status(c.console(), n.Node)) == election.StatusDiverged
}

// failsForDamage reports whether PostgreSQL is down on a node with damaged WAL, and Pacemaker has given up starting it
// there.
func (c *cluster) failsForDamage(n *node) bool {
	return n.damagedAt != never && !n.server.running() && c.pacemaker.FailCount(c.console(), n.Node) >= crm.Infinity
}

func (c *cluster) awaits(such func(*node) bool) bool {
	dc := c.pacemaker.DC()
	return dc != nil && slices.ContainsFunc(c.nodes, func(shows *node) bool {
		status := c.pacemaker.Status(dc, shows.Node)
		return election.StatusCodeOf(status) == election.StatusWaits &&
			slices.ContainsFunc(c.nodes, func(n *node) bool {
				return strings.Contains(status, n.Name) && such(n)
			})
	})
}

// nothingCanRun reports whether Pacemaker may start PostgreSQL nowhere, so that no agent can show anything: for want of
// a quorum, after failures, during a node's shutdown, while it waits for a node's probe, or for the constraint of a
// rejoin. It shows all of that itself.
func (c *cluster) nothingCanRun() bool {
	dc := c.pacemaker.DC()
	if dc == nil {
		return 2*count(c.nodes, (*node).isWanted) <= len(c.nodes)
	}
	blocked := c.pacemaker.StartsAwaitProbe()
	return c.pacemaker.Idle() && !slices.ContainsFunc(c.nodes, func(n *node) bool {
		if c.onlyVotes(n) || c.staysInconsistent(n) && c.pacemaker.FailCount(dc, n.Node) > 0 {
			return false
		}
		interrupted := c.postgres.IsRejoining(n.Node) && !n.rejoins() // only a node that runs can have it continued
		return n.server.running() && c.pacemaker.IsUp(n.Node) ||
			!blocked && !interrupted && !n.heldAway() && !c.pacemaker.ShutsDown(n.Node) &&
				c.pacemaker.FailCount(dc, n.Node) == 0
	})
}

// expectRecovery brings all nodes back, and checks that all is as at the beginning. An administrator helps, unless init
// has made the cluster.
func (c *cluster) expectRecovery() {
	c.endFaults(func(Fault) bool { return true })
	c.lastFault = c.world.Elapsed()
	if c.attendUntil(recoveryWait, func() bool {
		isWhole := c.calm() && c.held() == "" && !slices.ContainsFunc(c.nodes, c.isRemoved)
		if c.unattended() {
			return isWhole || c.awaitsReplacedData()
		}
		return isWhole && c.allCascade() || c.awaitsDamagedNode() || c.awaitsLostData() ||
			c.tookUnfencedPrimaryForOutsider()
	}) {
		c.checkExcluded()
		return
	}
	if held := c.held(); held != "" {
		c.violate(StillHeld, "%s, %s after the faults: %s", held, recoveryWait, c.describe())
	}
	c.violate(NotRecovered, "%s after the faults: %s", recoveryWait, c.describe())
}

// held returns a WAL receiver, lock or constraint that is held; empty if there is none. The watcher's lock is held for
// good.
func (c *cluster) held() string {
	for _, n := range c.nodes {
		if c.postgres.ReceiverHalted(n.Node) {
			return "the WAL receiver of " + n.Name
		}
		for _, lock := range n.host.Locks() {
			if lock.Holder.Name != "watch-postmaster" {
				return fmt.Sprintf("the lock %s on %s, by %s", lock.File, n.Name, lock.Holder.Name)
			}
		}
	}
	if dc := c.pacemaker.DC(); dc != nil {
		for _, l := range c.pacemaker.Constraints(dc) {
			if !strings.HasPrefix(l.ID, neverPrimaryID) {
				return "the constraint " + l.ID
			}
		}
	}
	return ""
}

// describe says what each node does.
func (c *cluster) describe() string {
	var nodes []string
	for _, n := range c.nodes {
		text := n.Name + " " + n.describe()
		if dc := c.pacemaker.DC(); dc != nil && c.pacemaker.Status(dc, n.Node) != "" {
			text += fmt.Sprintf(" (%q)", c.pacemaker.Status(dc, n.Node))
		}
		nodes = append(nodes, text)
	}
	return strings.Join(nodes, ", ")
}

func (n *node) describe() string {
	switch from := n.server.streamsFrom(); {
	case !n.On():
		return "is off"
	case !n.server.running():
		return "is stopped"
	case n.server.writable():
		return "takes writes"
	case from != nil:
		return "streams from " + from.Name
	}
	return "does not stream"
}
