package pacemaker

import (
	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// DeclareNeverPrimary keeps the promoted role off a node, from before the first boot.
func (c *Cluster) DeclareNeverPrimary(id, node string) {
	c.preconfigure(setLocation(scheduler.Location{ID: id, Node: node, Score: -crm.Infinity, Promoted: true}))
}
