package pacemaker

import (
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// What a simulation's checks may look at. It takes no time and changes nothing. Where a node is given, the answer is by
// its copy of the CIB or its attrd, and zero if Pacemaker does not run there.

// IsUp reports whether Pacemaker runs on a node.
func (c *Cluster) IsUp(on *machine.Node) bool { return c.nodes[on.Index].daemons != nil }

// IsStarting reports whether Pacemaker was started on a node, and does not run yet.
func (c *Cluster) IsStarting(on *machine.Node) bool {
	return c.nodes[on.Index].starting && !c.IsUp(on)
}

// Quorate reports whether Corosync has a quorum on a node.
func (c *Cluster) Quorate(on *machine.Node) bool {
	s := c.nodes[on.Index].corosync
	return s != nil && s.ring.quorate
}

// HasAddress reports whether a node has the virtual IP. Several may.
func (c *Cluster) HasAddress(on *machine.Node) bool { return c.nodes[on.Index].hasAddress }

// CIBSaved returns when a node's CIB was last written to its disk, by its clock.
func (c *Cluster) CIBSaved(on *machine.Node) time.Time { return c.nodes[on.Index].savedAt }

// Lies returns how often fencing has reported success too early.
func (c *Cluster) Lies() int { return c.lies }

// DC returns the DC of a partition with a quorum, or nil. A frozen node does not count, nor does one of NoticeLate.
func (c *Cluster) DC() *machine.Node {
	for _, n := range c.nodes {
		d := n.daemons
		if d == nil || d.leader == nil || !n.Running() {
			continue
		}
		isUnaware := n.unaware.Pending() && n.corosync.ring.expired
		if n.corosync.ring.quorate && !isUnaware {
			return n.Node
		}
	}
	return nil
}

// Idle reports whether there is a DC with a quorum, whose ring is whole and which has nothing to do.
func (c *Cluster) Idle() bool {
	dc := c.DC()
	if dc == nil {
		return false
	}
	l := c.nodes[dc.Index].daemons.leader
	return l.corosync.ring.intact() && l.transition == nil && !l.wanted && !l.needsJoin()
}

// StartsSlowResource reports whether a promotion waits for the resource of DelayPromotion.
func (c *Cluster) StartsSlowResource() bool {
	dc := c.DC()
	if dc == nil {
		return false
	}
	t := c.nodes[dc.Index].daemons.leader.transition
	return t != nil && t.slow
}

// AwaitsLostFencer reports whether the DC waits for stonith-timeout, because the node that was to fence it is lost.
func (c *Cluster) AwaitsLostFencer() bool {
	dc := c.DC()
	if dc == nil {
		return false
	}
	t := c.nodes[dc.Index].daemons.leader.transition
	return t != nil && t.fencer != nil && !slices.Contains(t.leader.peers, t.fencer)
}

// FailsToFence reports whether a node is still unclean after a failed fencing. No node is promoted meanwhile.
func (c *Cluster) FailsToFence() bool {
	dc := c.DC()
	return dc != nil && c.nodes[dc.Index].daemons.leader.fenceFailures > 0 &&
		slices.ContainsFunc(c.State(dc).Nodes, func(n crm.Node) bool { return n.Unclean })
}

// StartsAwaitProbe reports whether the DC starts no instance because it cannot probe a node on which only Corosync
// runs.
func (c *Cluster) StartsAwaitProbe() bool {
	dc := c.DC()
	return dc != nil && scheduler.StartsAwaitProbe(c.nodes[dc.Index].daemons.input())
}

// Promoted returns the nodes on which the DC takes the clone for promoted.
func (c *Cluster) Promoted() []string {
	if dc := c.DC(); dc != nil {
		return c.State(dc).Promoted(c.config.Resource)
	}
	return nil
}

// State returns what crm_mon shows.
func (c *Cluster) State(on *machine.Node) crm.State {
	if d := c.nodes[on.Index].daemons; d != nil {
		return d.state()
	}
	return crm.State{}
}

func (c *Cluster) cibOf(on *machine.Node) *cib {
	if d := c.nodes[on.Index].daemons; d != nil {
		return &d.cib
	}
	return &cib{nodes: make([]nodeState, len(c.nodes))}
}

// Constraints returns the location constraints, also those that have expired.
func (c *Cluster) Constraints(on *machine.Node) []scheduler.Location {
	return slices.DeleteFunc(slices.Clone(c.cibOf(on).locations), func(l scheduler.Location) bool { return l.Unprobed })
}

// InStandbyMode reports whether a node is configured so. crm_mon also shows that mode for a node that has not joined.
func (c *Cluster) InStandbyMode(on, of *machine.Node) bool {
	return c.IsUp(on) && c.cibOf(on).standby[of.Index]
}

// InMaintenanceMode returns the property maintenance-mode.
func (c *Cluster) InMaintenanceMode(on *machine.Node) bool { return c.cibOf(on).maintenance }

// Record returns the agent's record.
func (c *Cluster) Record(on *machine.Node) string { return c.cibOf(on).record }

// Status returns what the agent says is the matter with a node's instance.
func (c *Cluster) Status(on, of *machine.Node) string {
	return c.cibOf(on).nodes[of.Index].attributes[crm.StatusAttribute(c.config.Resource)]
}

// HasScore reports whether the CIB has a node's promotion score.
func (c *Cluster) HasScore(on, of *machine.Node) bool {
	return c.cibOf(on).nodes[of.Index].attributes[crm.ScoreAttribute(c.config.Resource)] != ""
}

// ArchiveGaps returns the gaps that a node's CIB has notes of.
func (c *Cluster) ArchiveGaps(on *machine.Node) []crm.ArchiveGap {
	return crm.CIB{Properties: c.cibOf(on).properties}.ArchiveGaps(c.config.Resource)
}

// FailCount returns the clone's fail count on a node.
func (c *Cluster) FailCount(on, of *machine.Node) int { return c.cibOf(on).nodes[of.Index].failCount() }

// Private returns a node's attribute as attrd has it.
func (c *Cluster) Private(on, of *machine.Node, name string) string {
	if a := c.attrdOf(on); a != nil {
		return a.get(name, c.nodes[of.Index])
	}
	return ""
}

// Monitors reports whether a node's instance has a recurring monitor. Pacemaker begins that only after the last
// notification of a transition, so an instance that was just started may run without it until another node is fenced.
func (c *Cluster) Monitors(on *machine.Node) bool {
	d := c.nodes[on.Index].daemons
	return d != nil && len(d.executors[scheduler.Database].monitors) > 0
}

// ShutsDown reports whether Pacemaker on a node was asked to shut down, and has not ended yet.
func (c *Cluster) ShutsDown(on *machine.Node) bool {
	d := c.nodes[on.Index].daemons
	return d != nil && d.stopping
}
