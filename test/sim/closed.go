package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// This file has what leaves a standby closed, so that it accepts no connections until a primary has sent it more WAL.

const longestBatchJob = 5 * time.Minute

// startBatchJobs has each primary run long transactions with many subtransactions, one after the other. A checkpoint
// passes during each, and then a restartpoint on the standbys.
func (c *cluster) startBatchJobs() {
	if !c.plan.Setup.LongTransactions {
		return
	}
	r := c.world.Rand("batch jobs")
	var look func()
	look = func() {
		c.world.After(r.Between(time.Second, 20*time.Second), look)
		primary := c.primary()
		if primary == nil ||
			!c.postgres.BeginLongTransaction(primary.Node, r.Between(20*time.Second, longestBatchJob)) {
			return
		}
		c.postgres.Checkpoint(primary.Node)
		for _, n := range c.others(primary) {
			c.world.After(time.Second, func() { c.postgres.Checkpoint(n.Node) })
		}
	}
	look()
}

// drawClosed chooses whether the cluster has long transactions, and writes during rewinds. It returns the stream for
// addLossAfterRewind.
func (g *generator) drawClosed() *machine.Rand {
	r := machine.NewRand(g.plan.Seed, "closed standbys")
	g.plan.Setup.LongTransactions, g.plan.Setup.BusyRewinds = r.Chance(0.2), r.Chance(0.5)
	return r
}

// addLossAfterRewind sometimes adds an episode in which the primary is lost with WAL that it has not sent, and its
// successor just when the first one has been rewound.
func (g *generator) addLossAfterRewind(r *machine.Rand) {
	if !g.plan.Setup.BusyRewinds || g.plan.Setup.Repair == "" || !r.Chance(0.05) {
		return
	}
	g.plan.Faults = append(g.plan.Faults,
		Fault{
			When: Trigger{Calm: true}, Kind: Partition, Target: Primary, For: r.Between(5*time.Second, 15*time.Second),
			Choice: r.Uint64(),
		},
		// a trigger waits only briefly
		Fault{When: Trigger{Delay: r.Between(5*time.Second, 20*time.Second)}, Kind: AbortTransition, Target: DC},
		Fault{When: Trigger{Process: metadata.RepairProcess, Nth: 1}, Kind: AbortTransition, Target: DC},
		Fault{
			When: Trigger{
				Process: metadata.Start, Call: "Launch", Nth: 1,
				Delay: r.Between(0, machine.Pick(r, 0, 200*time.Millisecond)),
			},
			Kind: PowerLoss, Target: Primary, For: r.Between(0, 3*time.Minute), Choice: r.Uint64(),
		})
}

// locksInWAL reports whether a closed standby that may not be the primary has WAL which no node can send, and a status
// says so. No node's return ends that wait.
func (c *cluster) locksInWAL(dc *machine.Node, n *node) bool {
	if c.primary() != nil || c.mayBePrimary(n) || !c.postgres.IsClosed(n.Node) || c.postgres.AwaitsDelay(n.Node) {
		return false
	}
	hasCopy := func(other *node) bool {
		return (c.mayBePrimary(other) || other.server.answers()) && c.holdsAllOf(other, []*node{n})
	}
	saysSo := func(shows *node) bool { return election.AwaitsClosedStandby(c.pacemaker.Status(dc, shows.Node)) }
	return !slices.ContainsFunc(c.nodes, hasCopy) && slices.ContainsFunc(c.nodes, saysSo)
}

// allowPromotion follows the advice for that status. The node is an ordinary one for the rest of the run.
func (c *cluster) allowPromotion(dc *machine.Node, n *node) {
	s := &c.plan.Setup
	if c.isDelayed(n) {
		n.Notef("the administrator removes the delay")
		c.postgres.SetDelay(n.Node, 0)
		s.Unequal.Delayed, s.Unequal.Delay = "", 0
	} else if c.pacemaker.Unban(dc, neverPrimaryID+n.Name) {
		n.Notef("the administrator removes the ban")
		s.Ranks.Banned = slices.DeleteFunc(slices.Clone(s.Ranks.Banned),
			func(name string) bool { return name == n.Name })
	}
}

// needlessStart is how long a start may take that has nothing to replay.
const needlessStart = 30 * time.Second

// checkStart reports a start that has waited for a closed standby to open. Pacemaker promotes no node meanwhile.
func (c *cluster) checkStart(r pacemaker.Result) {
	if r.Task == scheduler.Start && r.Took > needlessStart && c.postgres.IsClosed(r.Node) &&
		c.onlyFaults(c.world.Elapsed()-r.Took, PowerLoss, Blackout, Partition, StandbyMode, StopNode,
			ColdStart, Restart) {
		c.violate(NeedlessStart, "on %s, for %s: %s", r.Node.Name, r.Took.Round(time.Second), c.describe())
	}
}
