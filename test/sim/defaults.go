package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// This file has the clusters whose parameters are left at their defaults. With sync=auto the number of database nodes
// decides whether the primary may go on alone, so their nodes are also removed, and join again.

// Removal is pgsqlms remove, and pgsqlms join when it ends. The node stays a member of Corosync.
const Removal Kind = "node removed until it joins again"

// withDefaults returns the plan with the agent's defaults for half of the clusters, and most of those that init makes.
// The others set each parameter, so that the values which an administrator can choose are played, too.
func (p Plan) withDefaults(r *machine.Rand) Plan {
	s := &p.Setup
	if s.Defaults = r.Chance(0.5) || s.Init && r.Chance(0.5); !s.Defaults {
		return p
	}
	if s.Repair = metadata.RepairAuto; s.Sync == "" {
		return p
	}
	s.Sync = metadata.SyncAuto
	if s.SyncStandbys != "" || len(s.Upstreams) > 0 || s.Outsider || r.Chance(0.4) {
		return p
	}
	for i := range p.Faults {
		if f := &p.Faults[i]; slices.Contains(absences, f.Kind) && f.Target != Primary && r.Chance(0.6) {
			f.Kind, f.Target = Removal, Standby
		}
	}
	return p
}

// mayPrefer reports whether an election allows for a primary that has run without a synchronous standby.
func (s Setup) mayPrefer() bool {
	return s.Sync == metadata.SyncPrefer || s.Sync == metadata.SyncAuto || s.Defaults && s.List != ""
}

// prefers reports whether the primary goes on alone when it has no standby.
func (c *cluster) prefers() bool {
	mode := c.plan.Setup.Sync
	if mode == metadata.SyncAuto {
		mode = topology.AutoSyncWith(len(c.nodes) - count(c.nodes, c.onlyVotes))
	}
	return mode == metadata.SyncPrefer
}

func removedID(n *node) string { return "removed-" + n.Name }

// isRemoved goes by the CIB, because an older copy may have undone the removal or the join.
func (c *cluster) isRemoved(n *node) bool {
	return n.wasRemoved && c.pacemaker.IsLeftOut(c.console(), removedID(n))
}

// mayRemove reports whether a node is a standby, and leaves a successor that streams if the cluster has another one.
func (c *cluster) mayRemove(n, primary *node) bool {
	if primary == nil || n == primary || c.onlyVotes(n) || n.removals > 0 {
		return false
	}
	successor := func(other *node) bool { return other != n && c.mayBePrimary(other) && c.streamsFrom(other, primary) }
	return slices.ContainsFunc(c.others(primary), successor) || count(c.nodes, c.onlyVotes) == len(c.nodes)-2
}

// remove stops a standby, and takes it out once no commit depends on it.
func remove(i *injection) func() {
	n, primary := i.node, i.primary()
	if !i.mayRemove(n, primary) {
		return nil
	}
	n.removals++
	endStandbyMode, joined := standbyMode(i), false
	isFree := func() bool {
		r, err := i.recordOn(primary.Node)
		return err == nil && i.primary() == primary && !n.server.running() && len(r.Sync) == 1 && !r.WaitsFor(n.Name)
	}
	i.await(func() bool { return joined || isFree() }, func() {
		if !joined && isFree() && i.pacemaker.LeaveOut(primary.Node, removedID(n), n.Node) {
			n.Notef("is removed")
			i.forgetMajority()
			n.wasRemoved, n.joinedAt, i.oneDiskUntil = true, 0, Forever
		}
		endStandbyMode()
	})
	return func() {
		n.removals, joined = n.removals-1, true
		i.rejoinRemoved(i.console())
	}
}

// rejoinRemoved lets the nodes join whose removal has ended. That takes a primary, unless an older CIB has undone
// the join: then the administrator only deletes the constraint that has come back.
func (c *cluster) rejoinRemoved(on *machine.Node) {
	for _, n := range c.nodes {
		if n.removals == 0 && c.isRemoved(n) && c.pacemaker.IsUp(n.Node) && (c.primary() != nil || n.joinedAt > 0) {
			n.Notef("joins")
			n.joinedAt = c.world.Elapsed()
			c.forgetMajority()
			c.pacemaker.Unban(on, removedID(n))
		}
	}
}

// joinIsUnsaved reports whether the primary may still take a node for removed. The agent reads the constraints again
// only when Pacemaker has saved the CIB.
func (c *cluster) joinIsUnsaved(n *node) bool {
	return n.joinedAt > 0 && c.world.Elapsed() < n.joinedAt+latestCIBSave &&
		c.progress.lastSeen[CIBSavedLate] >= n.joinedAt-progressEvery
}

// forgetMajority notes that no majority remembers whether a primary was alone, until the nodes have streamed again.
func (c *cluster) forgetMajority() {
	for _, n := range c.nodes {
		n.setAside, n.following = true, stopwatch{}
	}
}

// checkSecondDisk reports a commit that only the primary has, although sync=auto has three database nodes. After a
// join, that counts once the primary has had a calm minute, and three monitors, to notice it.
func (c *cluster) checkSecondDisk(d commit) {
	now := c.world.Elapsed()
	switch {
	case c.plan.Setup.Sync != metadata.SyncAuto || d.decoded || len(c.nodes) < 3:
	case c.oneDiskUntil == Forever:
		if !c.prefers() && c.allStream() && !c.faultsLast() {
			c.oneDiskUntil = now + c.atLeastMonitors(time.Minute, 3)
		}
	case now < c.oneDiskUntil:
		if c.prefers() || c.faultsLast() {
			c.oneDiskUntil = Forever
		}
	case len(d.ConfirmedBy) == 0 && !c.prefers():
		c.violate(OneDisk, "%s", d)
	}
}

// awaitsSecondDisk reports whether commits have to wait because no node can be the primary's standby now.
func (c *cluster) awaitsSecondDisk(primary *node) bool {
	return primary != nil && !c.prefers() && !slices.ContainsFunc(c.others(primary), func(n *node) bool {
		return !n.heldAway() && !c.onlyVotes(n) && !c.postgres.IsRejoining(n.Node) && c.couldStream(n, primary)
	})
}

// isClonedByDefault reports whether repair=auto applies, and a node has not diverged.
func (c *cluster) isClonedByDefault(n, primary *node) bool {
	return c.plan.Setup.Defaults && !c.postgres.Diverged(n.Node, primary.Node)
}
