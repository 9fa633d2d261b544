package pacemaker

import (
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// What an administrator does. The first argument is the node on which the command is typed. The methods do not wait for
// the effect; those with a result report whether Pacemaker runs there to take the command.

// Start starts Corosync and Pacemaker on a node that has power, as far as they do not run.
func (c *Cluster) Start(on *machine.Node) {
	n := c.nodes[on.Index]
	n.starting = n.On()
	n.After(n.latency(200, 1000), func() {
		if n.corosync == nil {
			n.startCorosync()
		}
		n.After(n.latency(500, 1500), func() {
			n.starting = false
			if n.corosync != nil && n.daemons == nil {
				n.startPacemaker()
			}
		})
	})
}

// StopPacemaker shuts Pacemaker down, with the node's resources. Corosync goes on.
func (c *Cluster) StopPacemaker(on *machine.Node) bool {
	return c.command(on, "stop Pacemaker", func(d *daemons) { d.shutDown(false) })
}

// StopCluster shuts Pacemaker down, and then Corosync.
func (c *Cluster) StopCluster(on *machine.Node) bool {
	return c.command(on, "stop Pacemaker and Corosync", func(d *daemons) { d.shutDown(true) })
}

func (c *Cluster) command(on *machine.Node, what string, do func(*daemons)) bool {
	d := c.nodes[on.Index].daemons
	if d == nil || !on.Running() {
		return false
	}
	on.Debugf("command: %s", what)
	do(d)
	return true
}

func (c *Cluster) configure(on *machine.Node, what string, apply change) bool {
	return c.command(on, what, func(d *daemons) { d.broadcast(func(to *daemons) { to.configure(apply) }) })
}

// SetPermanent sets a permanent node attribute, or deletes it if value is empty.
func (c *Cluster) SetPermanent(on, target *machine.Node, name, value string) bool {
	return c.configure(on, name+" of "+target.Name, setPermanent(permanentAttribute{target.Name, name, value}))
}

// SetStandby puts a node into standby mode, or takes it out.
func (c *Cluster) SetStandby(on, target *machine.Node, standby bool) bool {
	return c.configure(on, "standby mode of "+target.Name, func(conf *configuration) bool {
		conf.standby = slices.Clone(conf.standby)
		return set(&conf.standby[target.Index], standby)
	})
}

// SetMaintenance sets the property maintenance-mode.
func (c *Cluster) SetMaintenance(on *machine.Node, maintenance bool) bool {
	return c.configure(on, "maintenance mode", func(conf *configuration) bool {
		return set(&conf.maintenance, maintenance)
	})
}

// Move moves the promoted role as crm_resource --move does. With a lifetime the constraint holds for any role.
func (c *Cluster) Move(on, target *machine.Node, lifetime time.Duration) bool {
	l := scheduler.Location{
		ID: crm.MoveID(c.config.Clone), Node: target.Name, Score: crm.Infinity, Promoted: lifetime == 0,
	}
	if lifetime > 0 {
		l.Until = on.Now().Add(lifetime).Truncate(time.Second).UTC()
	}
	return c.configure(on, "move to "+target.Name, setLocation(l))
}

// MoveToTarget is crm.Cluster.MovePromoted.
func (c *Cluster) MoveToTarget(on, target *machine.Node, until time.Time) bool {
	l := scheduler.Location{
		ID: crm.MoveID(c.config.Clone), Node: target.Name, Score: crm.Infinity,
		Until: until.Truncate(time.Second).UTC(), IfTarget: true,
	}
	return c.configure(on, "move to "+target.Name, setLocation(l))
}

// SetTarget sets a node's crm.TargetAttribute, or deletes it if the value is empty.
func (c *Cluster) SetTarget(on, target *machine.Node, value string) bool {
	return c.setAttribute(on, update{
		node: c.nodes[target.Index], name: crm.TargetAttribute(c.config.Resource), text: value,
	})
}

// ClearMove removes the constraint of Move.
func (c *Cluster) ClearMove(on *machine.Node) bool { return c.Unban(on, crm.MoveID(c.config.Clone)) }

// Ban keeps the clone from a node until a time, or for ever if that is zero.
func (c *Cluster) Ban(on *machine.Node, id string, target *machine.Node, until time.Time) bool {
	l := scheduler.Location{ID: id, Node: target.Name, Score: -crm.Infinity, Until: until.Truncate(time.Second).UTC()}
	return c.configure(on, "add "+id, setLocation(l))
}

// Unban removes a constraint.
func (c *Cluster) Unban(on *machine.Node, id string) bool {
	return c.configure(on, "remove "+id, deleteLocation(id))
}

// SetProperty sets a cluster property, or deletes it if the value is empty.
func (c *Cluster) SetProperty(on *machine.Node, name, value string) bool {
	return c.configure(on, "set "+name, setClusterProperty(name, value))
}

// ChangeConfiguration makes a change that has nothing to do with the clone. It raises the epoch and aborts the
// transition.
func (c *Cluster) ChangeConfiguration(on *machine.Node) bool {
	return c.configure(on, "an unrelated change", func(*configuration) bool { return true })
}

// Cleanup is crm_resource --cleanup: if the clone has failed on a node, Pacemaker forgets that and probes again.
func (c *Cluster) Cleanup(on, target *machine.Node) bool {
	return c.command(on, "clean up "+target.Name, func(d *daemons) {
		in := d.input()
		nodes := scheduler.Status(&in)
		n := nodes[slices.Index(c.statusOrder, target.Index)]
		if n.FailCount > 0 || len(n.Resources[scheduler.Database].Failures) > 0 {
			d.sendTo(c.nodes[target.Index], func(there *daemons) { there.executors[scheduler.Database].forget() })
		}
	})
}

// SetPrivate sets a private attribute of a node, or deletes it if the value is empty.
func (c *Cluster) SetPrivate(on, target *machine.Node, name, value string) bool {
	return c.setAttribute(on, update{node: c.nodes[target.Index], name: name, text: value, private: true})
}

// SetUnrelatedAttribute changes a node attribute that nothing reads. That aborts the transition.
func (c *Cluster) SetUnrelatedAttribute(on *machine.Node) bool {
	return c.setAttribute(on, update{
		node: c.nodes[on.Index], name: "unrelated", text: strconv.Itoa(int(c.world.Elapsed())),
	})
}

func (c *Cluster) setAttribute(on *machine.Node, u update) bool {
	a := c.attrdOf(on)
	return a != nil && c.command(on, "set "+u.name, func(*daemons) { a.request(u) })
}
