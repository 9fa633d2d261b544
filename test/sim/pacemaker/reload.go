package pacemaker

import (
	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// A changed parameter has Pacemaker reload each instance, and start its monitor again. The history then shows a start.
// So if the transition is aborted before the monitor, the primary is taken for a standby, and is promoted again while
// it runs.
//
// Package scheduler does not compare parameters. Here the reloads wait for a transition that has nothing else to do.

const reload scheduler.Task = "reload"

// ChangeParameter changes a parameter of the clone that is not unique, and that makes no difference to the agent.
func (c *Cluster) ChangeParameter(on *machine.Node) bool {
	return c.configure(on, "change a parameter", func(conf *configuration) bool {
		conf.parameters++
		return true
	})
}

// SetParameter sets a parameter on all nodes at once, whatever their CIB has.
func (c *Cluster) SetParameter(on *machine.Node, name, value string) bool {
	c.config.Params[name] = value
	return c.ChangeParameter(on)
}

// recordedAs returns the task under which the history has the result of an action. A reload counts as a start, and as a
// monitor as long as it is pending (pcmk__create_history_xml).
func recordedAs(task scheduler.Task) scheduler.Task {
	if task == reload {
		return scheduler.Start
	}
	return task
}

// withReloads returns g, or if that is empty, the reloads that are due.
func (l *leader) withReloads(in *scheduler.Input, g scheduler.Graph) scheduler.Graph {
	if l.cib.parameters == 0 || len(g.Actions) > 0 || in.Maintenance {
		return g
	}
	for _, n := range scheduler.Status(in) {
		d, instance := l.cluster.named(n.Name).daemons, n.Resources[scheduler.Database]
		if d == nil || !n.Online || !instance.Active() ||
			d.executors[scheduler.Database].parameters == l.cib.parameters {
			continue
		}
		first := &scheduler.Action{Task: reload, Node: n.Name}
		monitor := &scheduler.Action{
			Task: scheduler.Monitor, Node: n.Name, Interval: in.UnpromotedInterval, After: []*scheduler.Action{first},
		}
		if instance.Role == scheduler.Promoted {
			monitor.Interval, monitor.Expected = in.PromotedInterval, ocf.RunningPromoted
		}
		g.Actions = append(g.Actions, first, monitor)
	}
	return g
}
