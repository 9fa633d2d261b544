package scripted

import (
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// NewRandom makes a cluster of two to five nodes whose configuration depends on the seed.
func NewRandom(seed uint64) *Cluster {
	r := machine.NewRand(seed, "configuration")
	config := pacemaker.QuickStart()
	config.VirtualIP, config.StartFailureIsFatal = r.Chance(0.8), r.Chance(0.7)
	config.MigrationThreshold = machine.Pick(r, 5, 5, 2, 1)
	config.NoQuorumPolicy = machine.Pick(r, crm.NoQuorumStop, crm.NoQuorumStop, crm.NoQuorumStop, crm.NoQuorumDemote,
		crm.NoQuorumFreeze,
		crm.NoQuorumIgnore)
	return New(seed, 2+r.IntN(4), config)
}

// PlayFaults injects so many random faults, which overlap, and runs the world until each is undone.
func (c *Cluster) PlayFaults(count int) {
	w, r := c.World, c.World.Rand("faults")
	c.Script = func(p *machine.Process, request ocf.Request) (ocf.ExitCode, bool) { return misbehave(r, p, request) }
	for range count {
		w.Run(machine.Pick(r, r.Between(0, 500*time.Millisecond), r.Between(0, 8*time.Second),
			r.Between(0, 40*time.Second)))
		undo := machine.Pick(r, c.faults(r, machine.Pick(r, w.Nodes...), machine.Pick(r, w.Nodes...))...)()
		if undo != nil {
			w.After(r.Between(0, longestFault), undo)
		}
	}
	c.Script = nil
	w.Run(longestFault)
}

const longestFault = 30 * time.Second

// misbehave has a few actions fail or take long.
func misbehave(r *machine.Rand, p *machine.Process, request ocf.Request) (ocf.ExitCode, bool) {
	chance := 0.04
	if request.Recurring() {
		chance = 0.004
	}
	switch {
	case r.Chance(chance):
		return machine.Pick(r, 1, 1, 1, 1, 2, 3, 5, 6, ocf.NotRunning, ocf.FailedPromoted, ocf.Degraded,
			ocf.DegradedPromoted), true
	case r.Chance(chance):
		return ocf.ErrGeneric, p.Sleep(p.Context(), r.Between(0, min(request.Timeout*3/2, 40*time.Second))) != nil
	}
	return 0, false
}

// faults returns each fault of node n as a function that injects it, and returns how it is undone. Commands are typed
// on node on.
func (c *Cluster) faults(r *machine.Rand, n, on *machine.Node) []func() (undo func()) {
	w := c.World
	return []func() func(){
		func() func() { n.PowerOff(); return n.Boot },
		func() func() { n.Freeze(); return n.Thaw },
		func() func() {
			side := w.Nodes[:1+r.IntN(len(w.Nodes)-1)]
			w.Corosync.SetCut(w.Nodes, w.Nodes, false)
			w.Corosync.SetCut(side, w.Nodes[len(side):], true)
			return func() { w.Corosync.SetCut(w.Nodes, w.Nodes, false) }
		},
		func() func() { c.Roles[n.Index] = scheduler.Stopped; return nil },
		func() func() { c.SetStandby(on, n, true); return func() { c.SetStandby(on, n, false) } },
		func() func() { c.SetMaintenance(on, true); return func() { c.SetMaintenance(on, false) } },
		func() func() { c.Move(on, n, machine.Pick(r, 0, 20*time.Second)); return func() { c.ClearMove(on) } },
		func() func() { c.Ban(on, "ban", n, on.Now().Add(15*time.Second)); return nil },
		func() func() { c.StopPacemaker(n); return func() { c.Start(n) } },
		func() func() { c.StopCluster(n); return func() { c.Start(n) } },
		func() func() { c.CrashPacemaker(n); return nil },
		func() func() { c.KillAttrd(n); return nil },
		func() func() { c.HangAttrd(n, true); return func() { c.HangAttrd(n, false) } },
		func() func() { c.Cleanup(on, n); return nil },
		func() func() { c.SetUnrelatedAttribute(on); return nil },
		func() func() {
			c.SetFencing(machine.Pick(r, pacemaker.Fencing{Fails: true}, pacemaker.Fencing{Delay: 20 * time.Second},
				pacemaker.Fencing{Early: 8 * time.Second}))
			return func() { c.SetFencing(pacemaker.Fencing{}) }
		},
		func() func() { c.runTool(n, r.IntN(2) == 0); return nil },
	}
}

// runTool reports a failure, or bans the promoted role, as the agent's background processes do.
func (c *Cluster) runTool(n *machine.Node, fail bool) {
	if !n.On() {
		return
	}
	config := pacemaker.QuickStart()
	n.Start("tool", func(p *machine.Process) int {
		if fail {
			_ = c.For(p).ReportFailure(p.Context(), n.Name, config.Resource) // it may as well fail
		} else {
			_ = c.For(p).BanPromotion(p.Context(), config.Clone, n.Name, n.Now().Add(20*time.Second))
		}
		return 0
	})
}
