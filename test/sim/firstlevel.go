package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// This file has the first level of fencing, which confirms the loss of the primary's node before the watchdog has reset
// it. Nothing silences the old primary here, and no commit is excused: the votes alone have to protect them.

// The faults that let an old primary run longer.
const (
	// OneWay cuts off the target, but data still pass in one direction. The target notices its loss late.
	OneWay Kind = "link that works in one direction"
	// SlowDemotion delays the actions on each node that has no quorum.
	SlowDemotion Kind = "slow actions without a quorum"
)

// firstLevelShare is the share of the suitable clusters with a watchdog that have the first level.
const firstLevelShare = 0.7

// suitsFirstLevel reports whether the configuration lets the first level confirm at all.
func (s Setup) suitsFirstLevel() bool {
	return s.Nodes >= 3 && (s.Sync == metadata.SyncAuto || s.Sync == metadata.SyncStrict) && s.SyncGuard == "" &&
		s.Unequal.Voter == "" && !s.Outsider && !s.NoQuorumFreeze
}

// confirmsEarly tests the conditions of docs/dev/wrong-fencing.md for a target that has left the membership.
func (c *cluster) confirmsEarly(by, target *machine.Node) bool {
	old := c.of(target)
	r, err := c.recordOn(by)
	if err != nil || !r.PromotedLast(old.Name) || !c.plan.Setup.suitsFirstLevel() || c.site != activeSite ||
		!c.plan.Setup.KeptHosts || slices.ContainsFunc(c.nodes, c.onlyVotes) {
		return false
	}
	if len(r.Sync) == 0 || slices.ContainsFunc(r.Sync, func(rule election.Rule) bool { return rule.Need == 0 }) {
		return false
	}
	if slices.ContainsFunc(c.others(old), func(n *node) bool {
		return !n.server.answers() || c.postgres.IsPrimary(n.Node) || !c.world.Data.Reaches(by, n.Node)
	}) {
		return false
	}
	old.Notef("is confirmed early, and %s", old.describe())
	old.confirmedEarly = old.On()
	if c.result.Confirmed++; c.postgres.IsPrimary(target) {
		c.result.Outlived++
	}
	return true
}

func cutOneWay(i *injection) func() {
	s := &split{side: []*node{i.node}, other: i.others(i.node), corosync: true, data: true, leaks: true}
	if i.random.Chance(0.5) {
		s.side, s.other = s.other, s.side
	}
	i.pacemaker.NoticeLate(i.node.Node, i.random.Between(0, 5*time.Second))
	return i.cut(s)
}

func slowDownDemotions(i *injection) func() {
	i.slowDemotions = i.random
	return func() { i.slowDemotions = nil }
}

// delayDemotion returns by how much SlowDemotion delays a call.
func (c *cluster) delayDemotion(call machine.Call) time.Duration {
	r, actions := c.slowDemotions, []string{metadata.Notify, metadata.Demote, metadata.Stop}
	if r == nil || !slices.Contains(actions, call.Process.Name) || c.pacemaker.Quorate(call.Process.Node) ||
		!r.Chance(0.3) {
		return 0
	}
	return r.Between(0, 4*time.Second)
}

// withFirstLevel gives some plans the first level, and a few episodes for it.
func (p Plan) withFirstLevel(r *machine.Rand) Plan {
	if !p.Setup.Watchdog || !p.Setup.suitsFirstLevel() || !r.Chance(firstLevelShare) {
		return p
	}
	return p.withEarlyEpisodes(r, 1+r.IntN(4))
}

// planWithFirstLevel returns a plan that has the first level, and mostly episodes for it. It begins with the plan of
// the seed, or of another one if the cluster does not suit.
func planWithFirstLevel(seed uint64, losingState float64) Plan {
	r := machine.NewRand(seed, "forced first level")
	p := newPlan(seed, losingState)
	for !p.Setup.suitsFirstLevel() {
		p = newPlan(r.Uint64(), losingState)
	}
	p.Seed, p.Setup.Watchdog, p.Setup.KeptHosts = seed, true, true
	return p.withinModel().withEarlyEpisodes(r, 12)
}

// withEarlyEpisodes turns the first level on, and puts episodes before the plan's first one.
func (p Plan) withEarlyEpisodes(r *machine.Rand, episodes int) Plan {
	g := &generator{Rand: r}
	for range episodes {
		g.addEarlyEpisode()
	}
	first := slices.IndexFunc(p.Faults, func(f Fault) bool { return f.When.Calm })
	p.Faults = slices.Concat(p.Faults[:first], g.plan.Faults, p.Faults[first:])
	p.Setup.FirstLevel = true
	return p
}

var (
	// beforeConfirmation are faults that begin before the primary's node leaves the membership.
	beforeConfirmation = []Kind{
		Lag, Load, SlowCIB, AttrdSlow, SlowReplay, SlowResource, ManyAborts, ReplicationCut, RunFull, BulkWrite,
	}

	// leavings take it out. If the standbys still reach its PostgreSQL, the first promotion is refused.
	leavings = []Kind{
		CorosyncCut, CorosyncCut, CorosyncCrash, Partition, Partition, Partition, OneWay, OneWay, Freeze,
	}

	// holdSteps are calls from the beginning of a voter's hold to its end.
	holdSteps = []string{"HaltReceiver", "Promote", "Promote", "WriteHosts", "ResumeReceiver"}

	// afterConfirmation hit the election, or the first seconds of the successor.
	afterConfirmation = []Kind{
		KillAgent, KillAgent, SlowCall, Crash, Crash, BackendCrash, Hang, PowerLoss, Freeze, ReplicationCut,
		ReplicationCut, Unreachable, Partition, CorosyncCut, NoConnections, AttrdCrash, PacemakerCrash, AbortTransition,
	}
)

// addEarlyEpisode has the primary's node leave the membership. The fault ends before the reset, or after it.
func (g *generator) addEarlyEpisode() {
	g.next = Trigger{Calm: true, Delay: g.Between(0, 8*time.Second)}
	if g.Chance(0.7) {
		g.outlast(g.add(SlowDemotion), NextPrimary)
	}
	if g.Chance(0.4) {
		f := g.add(machine.Pick(g.Rand, beforeConfirmation...))
		f.Target = machine.Pick(g.Rand, Primary, Running, Running)
		g.outlast(f, Injection, NextPromotion, NextPrimary)
		g.next.Delay = g.Between(0, 3*time.Second)
	}
	f := g.add(machine.Pick(g.Rand, leavings...))
	f.Target, f.For = Primary, g.Between(3500*time.Millisecond, 10*time.Second)
	if (f.Kind == Partition || f.Kind == CorosyncCut) && g.Chance(0.8) {
		f.With = Nobody
	}
	g.outlast(f, Injection, Injection, NextPromotion, NextPrimary)
	for i := range machine.Pick(g.Rand, 0, 1, 1, 2, 3) {
		switch g.next = g.trigger(); {
		case i == 0 && g.Chance(0.6):
			g.next.Process, g.next.Call, g.next.Nth = "", machine.Pick(g.Rand, holdSteps...), 1+g.IntN(2)
			g.next.Delay = g.Between(0, machine.Pick(g.Rand, 0, 5*time.Millisecond, 300*time.Millisecond))
		case i == 0 && g.next.Nth == 0:
			g.next.Delay = g.Between(3500*time.Millisecond, 9*time.Second)
		}
		g.add(machine.Pick(g.Rand, afterConfirmation...)).Target = machine.Pick(g.Rand, Caller, Running, Primary)
	}
}
