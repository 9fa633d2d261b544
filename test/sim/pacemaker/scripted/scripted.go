// Package scripted runs the model of Pacemaker with a resource agent that only keeps a role, for the tests of that
// model.
package scripted

import (
	"fmt"
	"io"

	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// Cluster is a world with Pacemaker and the agent.
type Cluster struct {
	*pacemaker.Cluster
	World *machine.World
	Roles []scheduler.Role // by node: what really runs
	// Log has a line for each action but monitors, such as "n2 pre-promote".
	Log []string
	// Script, if set, runs before each action. If it returns true, the action ends with that code and does nothing
	// else.
	Script func(*machine.Process, ocf.Request) (ocf.ExitCode, bool)
}

// New makes the world and boots its nodes. It must be called in a synctest bubble, and the world must be closed.
func New(seed uint64, nodes int, config pacemaker.Config) *Cluster {
	c := &Cluster{World: machine.New(seed, nodes), Roles: make([]scheduler.Role, nodes)}
	config.Run = c.run
	c.Cluster = pacemaker.New(c.World, config)
	c.World.Watch(func(change machine.Change) {
		if change.Kind == machine.PoweredOff {
			c.Roles[change.Node.Index] = scheduler.Stopped
		}
	})
	for _, n := range c.World.Nodes {
		c.Roles[n.Index] = scheduler.Stopped
		n.Boot()
	}
	return c
}

func (c *Cluster) run(p *machine.Process, action string, environ []string, stderr io.Writer) int {
	r := ocf.ParseRequest([]string{action}, environ, p.Node.World.Now())
	if p.Call(p.Context(), machine.Exec, action, "") != nil {
		return int(ocf.ErrGeneric)
	}
	if action == "notify" {
		action = r.Notify.Phase()
	}
	if action != "monitor" {
		c.Log = append(c.Log, p.Node.Name+" "+action)
	}
	if c.Script != nil {
		if code, ends := c.Script(p, r); ends || !p.Alive() {
			fmt.Fprintln(stderr, "ocf-exit-reason:as scripted")
			return int(code)
		}
	}
	return int(c.act(p, r))
}

// act changes the role, and keeps the score: the primary has the highest, and then come the nodes in their order.
func (c *Cluster) act(p *machine.Process, r ocf.Request) (code ocf.ExitCode) {
	role := &c.Roles[p.Node.Index]
	switch r.Action {
	case "start":
		*role = max(*role, scheduler.Unpromoted)
	case "stop":
		*role = scheduler.Stopped
	case "promote":
		*role = scheduler.Promoted
	case "demote":
		*role = min(*role, scheduler.Unpromoted)
	case "monitor":
		code = map[scheduler.Role]ocf.ExitCode{scheduler.Stopped: ocf.NotRunning,
			scheduler.Promoted: ocf.RunningPromoted}[*role]
	default:
		return ocf.Success
	}
	score := 1000 - 10*p.Node.Index
	if *role == scheduler.Promoted {
		score = 1001
	}
	if *role != scheduler.Stopped {
		_ = c.For(p).SetScore(p.Context(), p.Node.Name, r.Instance, score) // the next monitor tries again
	}
	return code
}
