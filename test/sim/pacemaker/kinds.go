package pacemaker

import (
	"fmt"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// What an administrator has configured before the first boot.

// DeclareVoter keeps the clone and its probes off a node.
func (c *Cluster) DeclareVoter(node string) {
	c.preconfigure(setLocation(scheduler.Location{ID: "only-votes", Node: node, Score: -crm.Infinity, Unprobed: true}))
}

// LeaveOut is DeclareVoter for a cluster that runs. Unban takes it back.
func (c *Cluster) LeaveOut(on *machine.Node, id string, target *machine.Node) bool {
	l := scheduler.Location{ID: id, Node: target.Name, Score: -crm.Infinity, Unprobed: true}
	return c.configure(on, "add "+id, setLocation(l))
}

// IsLeftOut reports whether a node's CIB has such a constraint.
func (c *Cluster) IsLeftOut(on *machine.Node, id string) bool {
	return slices.ContainsFunc(c.cibOf(on).locations, func(l scheduler.Location) bool { return l.ID == id })
}

// DeclareAttribute sets a permanent node attribute.
func (c *Cluster) DeclareAttribute(node, name, value string) {
	c.preconfigure(setPermanent(permanentAttribute{node, name, value}))
}

func (c *Cluster) preconfigure(apply change) {
	for _, n := range c.nodes {
		apply(&n.saved)
	}
}

// voterConstraints returns the constraints of DeclareVoter as XML, since only a parsed CIB knows resource-discovery.
func (d *daemons) voterConstraints() (xml string) {
	for _, l := range d.cib.locations {
		if l.Unprobed {
			xml += fmt.Sprintf(`<rsc_location id=%q rsc=%q node=%q score="-INFINITY" resource-discovery="never"/>`,
				l.ID, d.cluster.config.Clone, l.Node)
		}
	}
	return "<constraints>" + xml + "</constraints>"
}
