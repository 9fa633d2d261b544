package faults

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Plan is what chance has drawn for one run. It hangs on nothing but the seed.
type Plan struct {
	Seed    uint64
	Mode    Mode
	Load    Load
	Steady  time.Duration // writing before the first step
	Reboot  time.Duration // from a fencing to the node's power
	Fencing time.Duration // how long the fence device takes
	Steps   []Step
	// Overlapping says that it is one of DrawOverlapping: every step is done and taken back as soon as that can be.
	Overlapping bool
	// Troubles are the names of those that the cluster has before and during the steps.
	Troubles []string
	// Cascade says that the second standby streams from the first one until the steps are over.
	Cascade bool
	// BusyCheckpointers says that the standbys have started without a list, and their checkpointers are busy when the
	// steps begin.
	BusyCheckpointers bool
}

// Step is one injection. Nodes are named by the role that they have when it comes to it.
type Step struct {
	Kind   string
	At     time.Duration // after the begin of the first
	Length time.Duration // until it is taken back; 0 if there is nothing to take back
	Target Target
	Amount int // MB, percent or times, by the kind
}

// Target is a node by its role.
type Target int

// The targets.
const (
	ThePrimary Target = iota
	FirstStandby
	SecondStandby
	AllNodes
)

func (t Target) String() string {
	return [...]string{"the primary", "standby 1", "standby 2", "all nodes"}[t]
}

// draw says how steps of a kind are drawn.
type draw struct {
	kind    string
	weight  int
	targets []Target
	length  span // seconds; none: nothing is taken back
	amount  span
}

// span is drawn from, both ends included.
type span struct{ from, to int }

func (s span) draw(r *rand.Rand) int { return s.from + r.IntN(s.to-s.from+1) }

var (
	anyNode    = []Target{ThePrimary, ThePrimary, FirstStandby, SecondStandby} // the primary is the interesting one
	anyStandby = []Target{FirstStandby, SecondStandby}
	primary    = []Target{ThePrimary}
)

// The kinds of steps.
const (
	stepKillPostgres   = "kill-postgres"
	stepKillPostmaster = "kill-postmaster"
	stepKillBackend    = "kill-backend"
	stepStopPostmaster = "stop-postmaster"
	stepFreeze         = "freeze"
	stepPowerLoss      = "power-loss"
	stepBlackout       = "blackout"
	stepCut            = "cut"
	stepSilentCut      = "silent-cut"
	stepCutReplication = "cut-replication"
	stepLosePackets    = "lose-packets"
	stepFencingFails   = "fencing-fails"
	stepSwitchover     = "switchover"
	stepRestart        = "restart-by-hand"
	stepPauseReplay    = "pause-replay"
	stepWriteWAL       = "write-wal"
	stepNoCheckpoint   = "no-checkpoint"
	stepStandbyMode    = "standby-mode"
	stepStopCluster    = "stop-cluster"
	stepUseUpSlots     = "use-up-slots"
	stepKillAgent      = "kill-agent"
	stepFencingLies    = "fencing-lies"
	stepStopManager    = "stop-attrd"
	stepHideSocket     = "hide-socket"
	stepCloseLocal     = "close-local"
	stepMistypeHost    = "mistype-pghost"
	stepHangArchiver   = "hang-archiver"
	stepRemoveAddress  = "remove-address"
	stepLoseLink       = "lose-link"
	stepDeadSwitch     = "dead-switch"
	stepLossInBulk     = "loss-in-bulk"
	stepLossAtSegment  = "loss-at-segment-end"
	stepLossInRecord   = "loss-in-large-record"
	stepSecondLoss     = "second-loss"
)

// draws are the kinds that any cluster has, with their weights.
var draws = []draw{
	{stepKillPostgres, 6, anyNode, span{}, span{}},
	{stepKillPostmaster, 6, anyNode, span{}, span{}},
	{stepKillBackend, 3, anyNode, span{}, span{}},
	{stepStopPostmaster, 4, anyNode, span{5, 60}, span{}},
	{stepFreeze, 5, anyNode, span{1, 40}, span{}},
	{stepPowerLoss, 10, anyNode, span{20, 60}, span{}},
	{stepBlackout, 3, []Target{AllNodes}, span{1, 15}, span{}},
	{stepCut, 5, anyNode, span{1, 40}, span{}},
	{stepSilentCut, 4, anyNode, span{1, 40}, span{}},
	{stepCutReplication, 6, anyStandby, span{1, 30}, span{}},
	{stepLosePackets, 2, anyNode, span{5, 30}, span{5, 30}},
	{stepFencingFails, 3, primary, span{5, 30}, span{}},
	{stepSwitchover, 8, anyStandby, span{1, 40}, span{}}, // an order that is taken back at any time
	{stepRestart, 4, anyStandby, span{}, span{}},
	{stepPauseReplay, 3, anyStandby, span{5, 30}, span{}},
	{stepWriteWAL, 4, primary, span{}, span{10, 200}},
	{stepNoCheckpoint, 2, anyNode, span{5, 40}, span{}},
	{stepStandbyMode, 3, anyNode, span{5, 30}, span{}},
	{stepStopCluster, 3, anyNode, span{5, 30}, span{}},
	{stepUseUpSlots, 2, primary, span{5, 30}, span{}},
	{stepKillAgent, 4, anyNode, span{3, 20}, span{}},
	{stepFencingLies, 5, primary, span{5, 30}, span{}},
	{stepStopManager, 4, anyNode, span{5, 40}, span{}},
	{stepHideSocket, 3, anyNode, span{10, 40}, span{}},
	{stepCloseLocal, 3, anyNode, span{10, 40}, span{}},
	{stepMistypeHost, 2, []Target{AllNodes}, span{10, 40}, span{}},
	{stepHangArchiver, 3, []Target{AllNodes}, span{10, 40}, span{}},
}

// addressDraws are the kinds that need the virtual IP of init.
var addressDraws = []draw{
	{stepRemoveAddress, 10, primary, span{}, span{1, 6}},
	{stepLoseLink, 10, anyNode, span{15, 20}, span{}},
	{stepDeadSwitch, 10, []Target{AllNodes}, span{15, 20}, span{}},
}

// Draw makes the plan of a seed.
func Draw(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0x70677371))
	p := Plan{
		Seed: seed, Mode: pick(r, []Mode{Sync, Sync, Async}),
		Load:    pick(r, []Load{light, light, peak, {Writers: 2, Every: 2 * time.Millisecond, Payload: 500}}),
		Steady:  time.Duration(500+r.IntN(4500)) * time.Millisecond,
		Reboot:  pick(r, []time.Duration{time.Second, 3 * time.Second, 10 * time.Second}),
		Fencing: pick(r, []time.Duration{0, 0, 2 * time.Second, 8 * time.Second}),
	}
	at := time.Duration(0)
	for range pick(r, []int{1, 1, 2, 2, 3}) {
		s := drawStep(r, p.Mode, draws)
		s.At = at
		p.Steps = append(p.Steps, s)
		// Soon, so that it falls into what the cluster does about the one before.
		at += time.Duration(r.IntN(pick(r, []int{500, 3000, 15000}))) * time.Millisecond
	}
	return p
}

// longestStep keeps a run short. It is more than the cluster needs to react to a fault, and less than managerKilled.
const longestStep = 20 * time.Second

// DrawOverlapping makes the plan of a seed for a cluster that has to come back by itself: two or three faults amid
// one or two troubles. The first fault stops an instance, and each further one begins while the one before lasts, or
// while the cluster reacts to it.
//
// No node boots within a second: it would hear of its own fencing, and Pacemaker then stays down until a person starts
// it.
func DrawOverlapping(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0x6f766572))
	p := Plan{
		Seed: seed, Mode: Sync, Overlapping: true,
		Steady:  time.Duration(500+r.IntN(2000)) * time.Millisecond,
		Reboot:  pick(r, []time.Duration{3 * time.Second, 10 * time.Second}),
		Fencing: pick(r, []time.Duration{0, 0, 2 * time.Second, 8 * time.Second}),
	}
	at := time.Duration(0)
	for n := 2 + r.IntN(2); len(p.Steps) < n; {
		s := drawStep(r, p.Mode, slices.Concat(draws, addressDraws))
		if len(p.Steps) == 0 && effects[s.Kind].starts == 0 {
			continue
		}
		if s.Length > longestStep {
			s.Length = longestStep - time.Duration(r.IntN(10))*time.Second
		}
		s.At = at
		p.Steps = append(p.Steps, s)
		at += time.Duration(r.Int64N(s.reach().Milliseconds())) * time.Millisecond
	}
	if r.IntN(4) == 0 {
		p.Troubles = []string{absentArchive}
	}
	p.Troubles = drawTroubles(seed, p.Troubles)
	if r.IntN(3) == 0 {
		p.aimAtPromotion(r)
	}
	return p
}

// aimAtPromotion makes the first step a loss of the primary in the middle of a WAL record, and adds what may go wrong
// in the first seconds of the next timeline. Single draws would hardly ever bring these together.
func (p *Plan) aimAtPromotion(r *rand.Rand) {
	length := func() time.Duration { return longestStep - time.Duration(r.IntN(10))*time.Second }
	kind := pick(r, []string{stepLossInBulk, stepLossAtSegment, stepLossInRecord})
	p.Steps[0] = Step{Kind: kind, Target: ThePrimary, Length: longestStep}
	if r.IntN(2) == 0 {
		p.Steps = append(p.Steps, Step{Kind: stepSecondLoss, Target: ThePrimary, Length: length()})
	}
	p.Cascade, p.BusyCheckpointers = r.IntN(3) == 0, r.IntN(3) == 0
}

// reach is for how long a step keeps the cluster busy, at least.
func (s Step) reach() time.Duration { return cmp.Or(s.Length, time.Second) }

func drawStep(r *rand.Rand, mode Mode, draws []draw) Step {
	total := 0
	for _, d := range draws {
		total += d.weight
	}
	n := r.IntN(total)
	i := slices.IndexFunc(draws, func(d draw) bool { n -= d.weight; return n < 0 })
	d := draws[i]
	s := Step{Kind: d.kind, Target: pick(r, d.targets), Amount: d.amount.draw(r)}
	s.Length = time.Duration(d.length.draw(r)) * time.Second
	if s.Kind == stepFencingLies && mode == Async {
		// both primaries would acknowledge, and nobody could keep them from it
		s.Kind = stepSilentCut
	}
	return s
}

// kept is the plan where the agent keeps the list of standbys: commits always wait for one, unless there is none. Of
// two nodes each may go on alone once the other is fenced, so that a fence device which lies costs what they
// acknowledge.
func (p Plan) kept(nodes int) Plan {
	p.Mode = Sync
	p.Cascade = p.Cascade && nodes != 2
	for i := range p.Steps {
		if nodes == 2 && p.Steps[i].Kind == stepFencingLies {
			p.Steps[i].Kind = stepSilentCut
		}
		if nodes == 2 && p.Steps[i].Target == SecondStandby {
			p.Steps[i].Target = FirstStandby
		}
	}
	return p
}

// withoutAddress is the plan for a cluster that has no virtual IP: a cut takes the place of each step that needs one.
func (p Plan) withoutAddress() Plan {
	for i, s := range p.Steps {
		if slices.ContainsFunc(addressDraws, func(d draw) bool { return d.kind == s.Kind }) {
			p.Steps[i] = Step{Kind: stepCut, At: s.At, Length: max(s.Length, replaceAfter), Target: ThePrimary}
		}
	}
	return p
}

func pick[T any](r *rand.Rand, of []T) T { return of[r.IntN(len(of))] }

func (s Step) String() string {
	text := fmt.Sprintf("%.1f s: %s of %s", s.At.Seconds(), s.Kind, s.Target)
	if s.Amount > 0 {
		text += fmt.Sprintf(", %d", s.Amount)
	}
	if s.Length > 0 {
		text += fmt.Sprintf(", for %.0f s", s.Length.Seconds())
	}
	return text
}

func (p Plan) String() string {
	var steps []string
	if len(p.Troubles) > 0 {
		steps = append(steps, "troubles: "+strings.Join(p.Troubles, ","))
	}
	if p.Cascade {
		steps = append(steps, "a standby cascades")
	}
	if p.BusyCheckpointers {
		steps = append(steps, "the standbys' checkpointers are busy")
	}
	for _, s := range p.Steps {
		steps = append(steps, s.String())
	}
	return fmt.Sprintf("%s; reboot %s, fencing %s, %d writers more; %s", p.Mode, p.Reboot, p.Fencing, p.Load.Writers,
		strings.Join(steps, "; "))
}

// length is how long all of the plan's steps take, and what they may keep the cluster from doing.
func (p Plan) length() time.Duration {
	var end time.Duration
	for _, s := range p.Steps {
		end = max(end, s.At+s.Length)
	}
	return end
}
