package faults

import (
	"maps"
	"slices"
	"time"
)

// done is a step with what it met. A plan names nodes by their roles, and by then a role may have moved.
type done struct {
	Step
	Node    string // the primary for AllNodes
	Primary string // of that moment
	joined  bool   // another node has left the cluster and come back meanwhile, or an instance has failed, or may have
}

// nodes are those that a step is done to.
func (d done) nodes(all []string) []string {
	if d.Target == AllNodes {
		return all
	}
	return []string{d.Node}
}

// ofPrimary says that a step takes the promoted role from who has it, or may.
func (d done) ofPrimary() bool {
	return d.effect().moves > 0 && (d.Target == AllNodes || d.Node == d.Primary || d.Kind == stepSwitchover)
}

// effect is what a kind of step explains on the node that it is done to, and on no other.
type effect struct {
	starts     int  // of PostgreSQL
	recoveries int  // by the postmaster itself, beyond one for each start
	fencings   int  //
	moves      int  // promotions, where the node is the primary
	away       bool // the node does not count for the quorum for a while
	abrupt     bool // a primary has no time to hand over what it has flushed
	mute       bool // the agent's processes on the node are ended, or stand still: their actions have no reason
	alone      bool // the step has nothing to do with what the cluster does about another one
}

// managerKilled is after how long pacemakerd kills an attribute manager that does not answer (five looks in turn). The
// promotion scores of its node are gone then, and the role goes to another one.
const managerKilled = 25 * time.Second

// effect is what the step explains.
func (s Step) effect() effect {
	e := effects[s.Kind]
	if s.Kind == stepStopManager && s.Length >= managerKilled {
		e.moves = 1
	}
	if s.Kind == stepRemoveAddress {
		e.moves = s.Amount / removalsPerMove
	}
	return e
}

// effect is what the step explains beside the others. Where a node joins, each controller writes to its attribute
// manager, and ends for good without an answer (seen on Pacemaker 2.1.5): its node is fenced. So does the coordinator,
// which counts failures there.
func (d done) effect() effect {
	if d.Kind == stepStopManager && d.joined {
		return effects[stepPowerLoss]
	}
	return d.Step.effect()
}

// joinedBy marks the steps during which another one takes a node out of the cluster, or has an instance fail.
func joinedBy(steps []done) []done {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].joined = slices.ContainsFunc(steps, func(s done) bool {
			return effects[s.Kind].starts > 0 && s.Step != steps[i].Step
		})
	}
	return steps
}

// onBothSides is for two nodes: when they lose sight of each other, each has a quorum, and may be the one that fences.
func onBothSides(steps []done) []done {
	steps = slices.Clone(steps)
	for i, s := range steps {
		if slices.Contains([]string{stepCut, stepSilentCut, stepFreeze, stepLosePackets}, s.Kind) {
			steps[i].Target = AllNodes
		}
	}
	return steps
}

var lossOfPower = effect{starts: 1, fencings: 1, moves: 1, away: true, abrupt: true, mute: true}

// effects are those of each kind.
var effects = map[string]effect{
	stepKillPostgres:   {starts: 1, moves: 1, abrupt: true},
	stepKillPostmaster: {starts: 1, moves: 1, abrupt: true},
	stepKillBackend:    {recoveries: 1},
	stepStopPostmaster: {starts: 1, moves: 1, abrupt: true},
	// Thawed, or its network mended, before it is fenced, a node without quorum stops and starts what it runs.
	stepFreeze:    {starts: 2, fencings: 1, moves: 1, away: true, abrupt: true, mute: true},
	stepCut:       {starts: 2, fencings: 1, moves: 1, away: true, abrupt: true},
	stepSilentCut: {starts: 2, fencings: 1, moves: 1, away: true, abrupt: true},
	stepPowerLoss: lossOfPower,

	stepLossInBulk: lossOfPower, stepLossAtSegment: lossOfPower, stepLossInRecord: lossOfPower,
	stepSecondLoss: lossOfPower,

	// Who is up first fences who is late.
	stepBlackout:       {starts: 2, fencings: 1, moves: 1, away: true, abrupt: true, mute: true},
	stepLosePackets:    {starts: 3, fencings: 2, moves: 2, away: true, abrupt: true, mute: true},
	stepCutReplication: {},
	stepFencingFails:   {alone: true},
	stepSwitchover:     {moves: 1},
	stepRestart:        {starts: 2}, // a monitor may find it down, and starts it as well
	stepPauseReplay:    {alone: true},
	stepWriteWAL:       {},
	stepNoCheckpoint:   {},
	stepStandbyMode:    {starts: 1, moves: 1},
	stepStopCluster:    {starts: 1, moves: 1, away: true},
	stepUseUpSlots:     {alone: true},
	// A stop that is killed has the node fenced, and after its boot the next action is killed, too.
	stepKillAgent: {starts: 3, fencings: 3, moves: 2, away: true, abrupt: true, mute: true},
	// Pacemaker stops it for want of quorum, its power goes late, and who was to take over waits for that.
	stepFencingLies:   {starts: 3, fencings: 2, moves: 2, away: true, abrupt: true, mute: true},
	stepStopManager:   {},
	stepRemoveAddress: {},
	stepLoseLink:      {moves: 1},
	stepDeadSwitch:    {moves: 1}, // the nodes do not notice it at the same moment
	// What is wrong around PostgreSQL explains nothing.
	stepHideSocket:   {alone: true},
	stepCloseLocal:   {alone: true},
	stepMistypeHost:  {alone: true},
	stepHangArchiver: {alone: true},
}

// allowance is what the steps that were done allow: each explains something about the node that it was done to. Where
// the promoted role may have moved and another step came into that, it may have met a candidate, a new primary or an
// old one, whatever the node was before.
func (p Plan) allowance(all []string, steps []done) Allowance {
	a := Allowance{
		Starts: map[string]int{}, Recoveries: map[string]int{}, Fencings: map[string]int{},
		Serve: p.length() + time.Duration(len(p.Steps))*(p.Fencing+10*time.Second) + 60*time.Second,
		Whole: 2*streamTime + p.Reboot + p.Fencing,
	}
	steps = joinedBy(steps)
	if len(all) == 2 {
		steps = onBothSides(steps)
	}
	for _, s := range steps {
		a.addStep(s, all)
	}
	if roleMoves(steps, all) {
		a.addMove(steps, all)
	}
	if p.Mode == Async && slices.ContainsFunc(steps, func(s done) bool { return s.ofPrimary() && s.effect().away }) {
		// An old primary may be back before another node is promoted. It is waited for while it replays what only it
		// has, and the candidate that was refused meanwhile is started again.
		for _, node := range all {
			a.Starts[node]++
		}
	}
	if p.BusyCheckpointers {
		a.busyCheckpointers(all)
	}
	for _, node := range all {
		if p.has(localTablespace) { // a standby ends at its record, and may do so once more
			a.Starts[node] += 2
		}
		a.Recoveries[node] += a.Starts[node]
	}
	return a
}

// addStep is what a step does to its own node, be that a primary or a standby.
func (a *Allowance) addStep(s done, all []string) {
	e := s.effect()
	for _, node := range s.nodes(all) {
		a.Starts[node] += e.starts
		a.Recoveries[node] += e.recoveries
		a.Fencings[node] += e.fencings
		if e.mute && !slices.Contains(a.Mute, node) {
			a.Mute = append(a.Mute, node)
		}
	}
	if s.Kind == stepFencingLies {
		// who sees that the old primary lives refuses its promotion, and is started again for that
		for _, node := range all {
			a.Starts[node]++
		}
	}
	if lossMoments[s.Kind] != "" { // an agent may restart its standby, so that it begins at the fork
		for _, node := range all {
			a.Starts[node]++
		}
	}
	if s.Kind == stepLosePackets { // whose word of who is gone reaches whom is chance
		for _, node := range all {
			a.Fencings[node]++
		}
	}
}

// addMove is what comes with a promotion.
func (a *Allowance) addMove(steps []done, all []string) {
	several := len(slices.DeleteFunc(slices.Clone(steps), func(s done) bool { return effects[s.Kind].alone })) > 1
	old := map[string]bool{}
	moves := 0
	for _, s := range steps {
		e := s.effect()
		moves += e.moves
		if s.ofPrimary() {
			if e.abrupt {
				a.AsyncLoss, a.Diverging = true, append(a.Diverging, s.Primary)
			} else {
				old[s.Primary] = true // it is demoted, which starts it as a standby
			}
		}
	}
	for node := range old {
		a.Starts[node]++
	}
	a.Promotions.Max = max(1, moves)
	if several {
		a.Promotions.Max = 2 * max(1, moves) // a switchover that is cancelled gives the role back
		a.AsyncLoss = true
		a.addOverlap(steps, all, max(1, moves))
	}
}

// addOverlap is what comes with a promotion that other steps meet: it is refused until a vote is there, or an order is
// taken back, and each time Pacemaker starts the instance again.
func (a *Allowance) addOverlap(steps []done, all []string, moves int) {
	met := map[string]bool{}
	for _, s := range steps {
		if !effects[s.Kind].alone {
			met[s.Node], met[s.Primary] = true, true
		}
	}
	quorum := len(away(steps, all)) > 1
	if quorum { // who is left asks until another is back
		moves = max(moves, refused)
	}
	for _, node := range all {
		a.Starts[node] += moves
		if quorum {
			a.Fencings[node]++ // the two that were away may be the first that see each other
		}
		met[node] = met[node] || quorum
	}
	a.Diverging = slices.DeleteFunc(slices.Sorted(maps.Keys(met)), func(node string) bool { return !met[node] })
}

// roleMoves says that the steps explain a promotion: one was done to the primary, its node or its network, one was an
// order, or so many nodes were away that the primary may have lost its quorum.
func roleMoves(steps []done, all []string) bool {
	return slices.ContainsFunc(steps, done.ofPrimary) || len(away(steps, all)) > 1 ||
		slices.ContainsFunc(steps, func(s done) bool { return s.Kind == stepLosePackets })
}

// away are the nodes that are missing from the quorum at some time.
func away(steps []done, all []string) map[string]bool {
	nodes := map[string]bool{}
	for _, s := range steps {
		if s.effect().away {
			for _, node := range s.nodes(all) {
				nodes[node] = true
			}
		}
	}
	return nodes
}
