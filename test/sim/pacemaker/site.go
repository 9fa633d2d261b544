package pacemaker

import (
	"strconv"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// BanSite creates or removes the constraint of a standby site. The model has one for each node in place of a rule.
func (c *Cluster) BanSite(on *machine.Node, banned bool) bool {
	return c.configure(on, "the constraint of a standby site", func(conf *configuration) bool {
		for _, n := range c.nodes {
			l := scheduler.Location{
				ID: crm.SiteBanID(c.config.Clone) + "-" + n.Name, Node: n.Name, Score: -crm.Infinity, Promoted: true,
			}
			if deleteLocation(l.ID)(conf); banned {
				setLocation(l)(conf)
			}
		}
		return true
	})
}

// SetRemotePrimary sets the parameter remote_primary, or deletes it if address is empty.
func (c *Cluster) SetRemotePrimary(on *machine.Node, address string) bool {
	return c.configure(on, "change remote_primary", func(conf *configuration) bool {
		conf.parameters++
		conf.remotePrimary = address
		return true
	})
}

// SetRecord overwrites the cluster's record, or deletes it if the text is empty.
func (c *Cluster) SetRecord(on *machine.Node, text string) bool {
	return c.configure(on, "set the record", setRecord(text))
}

// SetScore sets a node's promotion score, or deletes it if score is zero.
func (c *Cluster) SetScore(on, target *machine.Node, score int) bool {
	u := update{node: c.nodes[target.Index], name: crm.ScoreAttribute(c.config.Resource)}
	if score != 0 {
		u.text = strconv.Itoa(score)
	}
	return c.setAttribute(on, u)
}

// RaiseAdminEpoch keeps the CIB of a node that returns from replacing this one.
func (c *Cluster) RaiseAdminEpoch(on *machine.Node) bool {
	return c.command(on, "raise admin_epoch", func(d *daemons) { d.broadcast((*daemons).raiseAdminEpoch) })
}

// SavedRemotePrimary returns the parameter remote_primary in the CIB on a node's disk.
func (c *Cluster) SavedRemotePrimary(on *machine.Node) string {
	return c.nodes[on.Index].saved.remotePrimary
}

// HasSavedRecord reports whether the CIB on a node's disk has a record.
func (c *Cluster) HasSavedRecord(on *machine.Node) bool { return c.nodes[on.Index].saved.record != "" }
