package pacemaker

import (
	"fmt"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// What an administrator has configured before the first boot.

// DeclareVoter keeps the clone and its probes off a node.
func (c *Cluster) DeclareVoter(node string) {
	c.preconfigure(setLocation(scheduler.Location{ID: "only-votes", Node: node, Score: -crm.Infinity, Unprobed: true}))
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
// They never change.
func (d *daemons) voterConstraints() (xml string) {
	for _, l := range d.cib.locations {
		if l.Unprobed {
			xml += fmt.Sprintf(`<rsc_location id=%q rsc=%q node=%q score="-INFINITY" resource-discovery="never"/>`,
				l.ID, d.cluster.config.Clone, l.Node)
		}
	}
	return "<constraints>" + xml + "</constraints>"
}
