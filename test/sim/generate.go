package sim

import (
	"slices"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// NewPlan returns the plan of a seed: some episodes, each of which begins when the cluster is calm. An episode has a
// main fault, often others that prepare the ground and last until after it, and often some that hit the recovery.
//
// Most faults of a protocol need several things at once. So a seed uses only some kinds of fault, and has its own
// habits, which then meet each other often (swarm testing).
func NewPlan(seed uint64) Plan { return newPlan(seed, stateLossShare) }

// newPlan is NewPlan, with the share of the seeds that lose state files.
func newPlan(seed uint64, losingState float64) Plan {
	plan := planOfEpisodes(seed).withArchiveAway(machine.NewRand(seed, "archive away"))
	plan = plan.withDefaults(machine.NewRand(seed, "defaults")).withOutages(machine.NewRand(seed, "outages"))
	plan = plan.withFirstLevel(machine.NewRand(seed, "first level"))
	if machine.NewRand(seed, "loses state").Chance(losingState) {
		return plan.withStateLosses()
	}
	return plan
}

func planOfEpisodes(seed uint64) Plan {
	r := machine.NewRand(seed, "plan")
	g := &generator{Rand: r, plan: Plan{Seed: seed, Setup: randomSetup(r)}}
	g.plan.Setup.drawUnequal(machine.NewRand(seed, "unequal nodes"))
	if r := machine.NewRand(seed, "init"); r.Chance(initShare) {
		return g.planForInit(r)
	}
	g.chooseHabits()
	g.chooseKinds()
	g.plan.Setup.drawRanks(machine.NewRand(seed, "ranks"))
	g.plan.Setup.Upstreams = randomUpstreams(machine.NewRand(seed, "upstreams"), g.plan.Setup)
	if g.plan.Setup = g.plan.Setup.withOutsider(machine.NewRand(seed, "outsider")); g.plan.Setup.Outsider {
		g.others = append(g.others, OutsiderStops, ArchiveCut)
	}
	if s := &g.plan.Setup; s.Archive { // an outsider's restore_command alone would pass its WAL off as archived
		s.ArchiveRestores = s.Outsider || machine.NewRand(seed, "archive").Chance(0.5)
	}
	closed := g.drawClosed()
	episodes := 6 + r.IntN(10)
	siteAt := machine.NewRand(seed, "site").IntN(8 * episodes) // so one seed in eight has it
	disks := machine.NewRand(seed, "disks")
	lossy := machine.Pick(disks, 0, 0, 0, 0.4) // the share of the episodes that follow the loss of a disk
	commands, forks := machine.NewRand(seed, "lost commands"), g.drawForks()
	for episode := range episodes {
		if disks.Chance(lossy) {
			g.addDiskEpisode()
		}
		if episode == siteAt {
			g.addSiteEpisodes()
		}
		g.addLostSwitchover(commands)
		g.addLossAfterRewind(closed)
		forks.addSometimes()
		g.addEpisode()
	}
	return g.finish()
}

// initShare is the share of the seeds whose cluster init has made.
const initShare = 0.3

// planForInit returns a plan for such a cluster, without the faults that the second guarantee rules out.
func (g *generator) planForInit(r *machine.Rand) Plan {
	g.plan.Setup = g.plan.Setup.asInitMakesIt(r).withArchive(machine.NewRand(g.plan.Seed, "archive"))
	g.plan.Setup.Watchdog = g.plan.Setup.Nodes > 2 && r.Chance(0.7) // two nodes need a fence device
	g.chooseHabits()
	g.chooseKinds()
	closed := g.drawClosed()
	commands, forks := machine.NewRand(g.plan.Seed, "lost commands"), g.drawForks()
	for range 4 + g.IntN(8) {
		g.addLostSwitchover(commands)
		g.addLossAfterRewind(closed)
		forks.addSometimes()
		machine.Pick(g.Rand, g.addDoubleLoss, g.addLossDuringRepair, g.addEpisode, g.addEpisode, g.addEpisode)()
	}
	return g.finish()
}

// addDoubleLoss has two nodes lose their power, at once or one after the other. One of them stays away until there is a
// primary.
func (g *generator) addDoubleLoss() {
	g.next = Trigger{Calm: true, Delay: g.Between(0, 15*time.Second)}
	stays := g.IntN(2)
	for i := range 2 {
		f := g.add(PowerLoss)
		if f.Target = machine.Pick(g.Rand, Primary, Running); i == stays {
			g.outlast(f, NextPrimary)
		}
		g.next = machine.Pick(g.Rand, Trigger{}, Trigger{Delay: g.Between(0, 30*time.Second)})
	}
}

// repairSteps are calls of the repair process, from before its first change to after its last.
var repairSteps = []string{
	"BanForRejoin", "RecoverInPlace", "pg_rewind", "pg_rewind copies", "FinishRejoin", "UnbanAfterRejoin",
}

// addLossDuringRepair has the primary lost with WAL that it has not sent. Its repair then loses its source, its power
// or its process.
func (g *generator) addLossDuringRepair() {
	g.next = Trigger{Calm: true, Delay: g.Between(0, 15*time.Second)}
	first := g.add(InterfaceDown)
	first.Target, first.From, first.For = Primary, NextFault, time.Millisecond
	g.next = Trigger{Calm: true}
	g.add(AbortTransition)
	for range machine.Pick(g.Rand, 1, 1, 1, 2, 4) {
		g.next = Trigger{Process: metadata.RepairProcess, Call: machine.Pick(g.Rand, repairSteps...), Nth: 1}
		f := g.add(machine.Pick(g.Rand, PowerLoss, PowerLoss, InterfaceDown, InterfaceDown, KillAgent))
		if f.Target = machine.Pick(g.Rand, Primary, Primary, Caller); f.Kind == KillAgent {
			f.Target = Caller
		}
	}
}

// finish lets the last fault go on until the end, in half of the plans.
func (g *generator) finish() Plan {
	if last := &g.plan.Faults[len(g.plan.Faults)-1]; last.For > 0 && g.Chance(0.5) {
		last.For, last.From = Forever, Injection
	}
	return g.plan
}

// generator makes one plan.
type generator struct {
	*machine.Rand
	plan Plan
	next Trigger // of the fault that is added next

	main, others, absences []Kind

	// The shares of the episodes that have these features.
	thinned  float64 // standbys are taken away first
	busy     float64 // the main fault follows a bulk write at once
	atChange float64 // the main fault waits until the agent changes the record or the list
}

func (g *generator) chooseHabits() {
	g.thinned = machine.Pick(g.Rand, 0, 0.1, 0.3, 0.7)
	if g.plan.Setup.List != "" { // it goes on naming the absent nodes
		g.thinned = machine.Pick(g.Rand, g.thinned, 0.7)
	}
	g.busy = machine.Pick(g.Rand, 0, 0, 0, 0.6)
	if g.plan.Setup.Sync != "" { // otherwise the record changes only with the primary
		g.atChange = machine.Pick(g.Rand, 0, 0.3, 0.8)
	}
}

// chooseKinds chooses the kinds that the seed uses, and adds those faults that last for the whole run.
func (g *generator) chooseKinds() {
	var used, standing []Kind
	for !slices.ContainsFunc(used, func(k Kind) bool { return describe(k).movesPrimary }) {
		used = nil
		for _, k := range kinds {
			isRuledOut := g.plan.Setup.Init && slices.Contains(outsideModel, k.kind)
			if !k.ownStream && g.Chance(k.share) && !isRuledOut {
				used = append(used, k.kind)
				used = append(used,
					slices.DeleteFunc(slices.Clone(k.goesWith), func(Kind) bool { return g.Chance(0.3) })...)
			}
		}
	}
	slices.Sort(used)
	for _, k := range slices.Compact(used) {
		if describe(k).standing && g.Chance(0.7) {
			standing = append(standing, k)
			continue
		}
		if g.others = append(g.others, k); describe(k).movesPrimary {
			g.main = append(g.main, k)
		}
	}
	if slices.Contains(g.main, PowerLoss) { // the quickest way to a failover, which the other faults then meet
		g.main = append(g.main, PowerLoss)
	}
	if slices.Contains(g.main, ChangeParameter) {
		// a run of them costs little, and few are aborted at the moment that matters
		g.main = append(g.main, ChangeParameter, ChangeParameter)
	}
	g.absences = machine.Pick(g.Rand, []Kind{StandbyMode}, []Kind{StandbyMode, PowerLoss}, []Kind{
		StandbyMode, PowerLoss, StopNode,
	})
	for _, k := range standing {
		g.add(k).For = Forever
	}
}

func (g *generator) addEpisode() {
	g.next = Trigger{Calm: true, Delay: g.Between(0, machine.Pick(g.Rand, time.Second, 8*time.Second))}
	for range machine.Pick(g.Rand, 0, 0, 0, 0, 0, 1, 2) {
		g.outlast(g.add(machine.Pick(g.Rand, g.others...)), Injection, NextFault, NextPrimary)
		g.next = g.trigger()
	}
	kind, atChange := machine.Pick(g.Rand, g.main...), g.Chance(g.atChange)
	var lasting bool
	if g.Chance(g.thinned) {
		kind, atChange, lasting = g.thinOut(kind, atChange)
	}
	switch {
	case atChange:
		g.next = Trigger{
			Calm: g.next.Calm, Call: machine.Pick(g.Rand, "SetProperty", "SetProperty", "ChangeSetting"), Nth: 1,
		}
	case g.next.Nth == 0 && (g.Chance(g.busy) || kind == Crash && g.Chance(0.5)):
		g.add(BulkWrite).From = NextFault
		g.next.Delay = g.Between(0, machine.Pick(g.Rand, 20*time.Millisecond, 3*time.Second))
	}
	g.addMainFault(kind, lasting)
	if kind == Crash && g.Chance(0.5) { // what has caused it is often still there
		g.next.Delay = g.Between(0, 10*time.Second)
		g.add(kind).Target = Primary
	}
	for range machine.Pick(g.Rand, 0, 0, 0, 1, 1, 2) {
		g.next = g.trigger()
		g.add(machine.Pick(g.Rand, g.others...))
	}
}

// thinOut takes standbys away, and returns the main fault, whether that waits for a change, and whether the others have
// to do without the primary. It prefers faults to which absent nodes matter: they may miss a failover, or a change of
// the list, which may be lost.
func (g *generator) thinOut(kind Kind, atChange bool) (main Kind, waits, lasting bool) {
	setup := g.plan.Setup
	count := machine.Pick(g.Rand, 1, 1, 1+g.IntN(setup.Nodes-1))
	switch {
	case slices.Contains(g.main, InterfaceDown) && g.Chance(0.5):
		kind, atChange = InterfaceDown, false
	case setup.Sync == "": // a fixed list still names the absent nodes, so a handover or a failover lacks their votes
		kind = machine.Pick(g.Rand, kind, StandbyMode, PowerLoss)
	case slices.Contains(g.others, Blackout) && g.Chance(0.7):
		kind, count, atChange = Blackout, setup.Nodes-1, false
	case atChange && g.Chance(0.7):
		kind, count = Partition, machine.Pick(g.Rand, count, setup.Nodes-1)
	}
	back := g.takeStandbysAway(count)
	if back == Injection && setup.Sync != "" && g.Chance(0.7) { // the list changes when a standby returns, too
		kind = Partition
	}
	return kind, atChange && g.next.Nth == 0, back != NextFault && g.Chance(0.8)
}

// takeStandbysAway removes so many, mostly with time for the primary to notice each. They come back with the main
// fault, after the failover, or just before the main fault.
func (g *generator) takeStandbysAway(count int) Moment {
	setup := g.plan.Setup
	back := machine.Pick(g.Rand, NextFault, NextPrimary, NextPrimary, Injection)
	if count == setup.Nodes-1 { // no other node could become the primary
		back = NextFault
	}
	spare := max(1, (setup.Nodes-1)/2) // so many nodes can be lost without the quorum
	for range count {
		kind := machine.Pick(g.Rand, g.absences...)
		if kind != StandbyMode {
			if spare--; spare < 0 {
				kind = StandbyMode
			}
		}
		f := g.add(kind)
		f.Target = Running
		if g.outlast(f, back); back == Injection {
			f.For = g.Between(3*time.Second, callWait)
			g.next = Trigger{Process: "start", Call: "Launch", Nth: 1, Delay: g.Between(0, 500*time.Millisecond)}
			return back
		}
		if back == NextPrimary {
			f.For = g.Between(0, 8*time.Second)
		}
		g.next.Delay = g.Between(0, 8*time.Second+2*setup.PrimaryMonitor)
	}
	return back
}

// addMainFault adds the fault that an episode is about. A lasting one keeps the primary away until there is another.
func (g *generator) addMainFault(kind Kind, lasting bool) {
	f := g.add(kind)
	if lasting || g.Chance(0.8) {
		f.Target = Primary
	}
	if (kind == Partition || kind == CorosyncCut) && g.plan.Setup.Nodes > 4 && (lasting || g.Chance(0.6)) {
		f.With = Newest
	}
	switch {
	case kind == Blackout:
		if f.For = g.Between(0, 5*time.Second); g.Chance(0.7) { // and the primary's node does not come back by itself
			late := g.add(PowerLoss)
			late.Target, late.For = Primary, g.Between(time.Minute, 2*time.Minute)
		}
	case lasting:
		g.outlast(f, NextPrimary)
	default:
		g.outlast(f, Injection, Injection, NextPromotion, NextPrimary, NextPrimary)
	}
}

// outlast has a fault's duration count from one of these moments, if it has a duration.
func (g *generator) outlast(f *Fault, moments ...Moment) {
	if !describe(f.Kind).lasts {
		return
	}
	if f.From = machine.Pick(g.Rand, moments...); f.From != Injection {
		f.For = 1 + g.Between(0, machine.Pick(g.Rand, 50*time.Millisecond, 3*time.Second, 15*time.Second))
	}
}

// add appends a fault with the trigger that is due. The pointer is valid until the next one is added.
func (g *generator) add(kind Kind) *Fault {
	f := Fault{
		When: g.next, Kind: kind, Choice: g.Uint64(),
		Target: machine.Pick(g.Rand, Primary, Primary, Primary, Standby, Standby, DC),
	}
	if f.When.Nth > 0 && g.Chance(0.6) {
		f.Target = Caller
	}
	if describe(kind).lasts {
		f.For = g.Between(0,
			machine.Pick(g.Rand, 3*time.Second, 15*time.Second, 15*time.Second, 45*time.Second, 2*time.Minute))
	}
	g.plan.Faults, g.next = append(g.plan.Faults, f), Trigger{}
	return &g.plan.Faults[len(g.plan.Faults)-1]
}

// The processes and the calls around which the protocols have their narrow windows.
var (
	triggerProcesses = []string{
		"notify", "notify", "promote", "promote", "demote", "start", "stop", "watch-postmaster", "follow-new-primary",
	}
	triggerCalls = []string{
		"SetProperty", "SetProperty", "SetScore", "SetPrivate", "PreferThisCIB", "ReplaceRecord", "ChangeSetting",
		"Promote", "Launch", "Shutdown", "HaltReceiver",
	}
)

func (g *generator) trigger() (t Trigger) {
	switch g.IntN(3) {
	case 0:
		return Trigger{Delay: g.Between(0, machine.Pick(g.Rand, time.Second, 5*time.Second, 15*time.Second))}
	case 1:
		t = Trigger{Process: machine.Pick(g.Rand, triggerProcesses...), Nth: 1 + g.IntN(machine.Pick(g.Rand, 5, 40))}
	default:
		t = Trigger{Call: machine.Pick(g.Rand, triggerCalls...), Nth: machine.Pick(g.Rand, 1, 1, 1, 2, 3)}
	}
	if g.Chance(0.5) {
		t.Delay = g.Between(0, machine.Pick(g.Rand, 5*time.Millisecond, 100*time.Millisecond, time.Second))
	}
	return t
}
