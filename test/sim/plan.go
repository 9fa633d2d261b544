package sim

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/test/sim/machine"
)

// Plan is all that decides a run. It is plain data, so that a test can write one, and Shrink can leave faults out.
type Plan struct {
	Seed   uint64 // for the models' own choices, such as how long each call takes
	Setup  Setup
	Faults []Fault
}

// Fault is one thing that happens to the cluster. Its trigger is armed when the fault before it has been injected.
type Fault struct {
	When   Trigger
	Kind   Kind
	Target Target
	// For is how long the fault lasts, if it is of a kind that does.
	For time.Duration
	// Choice decides all else, such as which standby is meant, or in which order nodes boot.
	Choice uint64
}

// Forever is the duration of a fault that only the end of the run removes.
const Forever = 24 * time.Hour

// Target says which node a fault hits. It is found when the fault is injected.
type Target string

// The targets.
const (
	Primary Target = "the primary" // or the last one
	Standby Target = "a standby"   // any other node
	DC      Target = "the DC"
	Caller  Target = "that node" // of the call that has triggered the fault, or else of the fault before
)

// Trigger says when a fault is injected. Its parts are waited for in this order, each for a limited time.
type Trigger struct {
	// Calm waits until commits are acknowledged and Pacemaker is idle. Meanwhile the administrator repairs what needs a person.
	Calm bool
	// If Nth is not 0, the trigger waits for so many calls, of processes named Process and with the name Call. Empty matches any.
	Process, Call string
	Nth           int
	// Without a Delay, a fault that a call triggers comes before the call takes effect.
	Delay time.Duration
}

// NewPlan returns the plan of a seed: some episodes, each of which begins when the cluster is calm, and has a few faults in quick
// succession. A seed uses only some kinds of fault, so that those meet each other often (swarm testing).
func NewPlan(seed uint64) Plan {
	r := machine.NewRand(seed, "plan")
	plan := Plan{Seed: seed, Setup: randomSetup(r)}
	opening, others := randomKinds(r)
	for range 6 + r.IntN(10) {
		first := Trigger{Calm: true, Delay: r.Between(0, machine.Pick(r, time.Second, 8*time.Second))}
		for range machine.Pick(r, 0, 0, 0, 1, 1, 2) { // these prepare the ground
			plan.Faults = append(plan.Faults, randomFault(r, machine.Pick(r, others...), first))
			first = randomTrigger(r)
		}
		main := randomFault(r, machine.Pick(r, opening...), first)
		if r.Chance(0.8) {
			main.Target = Primary
		}
		plan.Faults = append(plan.Faults, main)
		for range machine.Pick(r, 0, 0, 0, 1, 1, 2) {
			plan.Faults = append(plan.Faults, randomFault(r, machine.Pick(r, others...), randomTrigger(r)))
		}
	}
	if last := &plan.Faults[len(plan.Faults)-1]; last.For > 0 && r.Chance(0.5) {
		last.For = Forever
	}
	return plan
}

// randomKinds returns the kinds that a seed uses: some that move the primary, and some of all.
func randomKinds(r *machine.Rand) (opening, others []Kind) {
	for len(opening) == 0 || len(others) == 0 {
		opening, others = nil, nil
		for _, k := range kinds {
			if !r.Chance(k.share) {
				continue
			}
			others = append(others, k.kind)
			if k.movesPrimary {
				opening = append(opening, k.kind)
			}
		}
	}
	return opening, others
}

func randomFault(r *machine.Rand, kind Kind, when Trigger) Fault {
	f := Fault{When: when, Kind: kind, Choice: r.Uint64(), Target: machine.Pick(r, Primary, Primary, Primary, Standby, Standby, DC)}
	if when.Nth > 0 && r.Chance(0.6) {
		f.Target = Caller
	}
	if describe(kind).lasts {
		f.For = r.Between(0, machine.Pick(r, 3*time.Second, 15*time.Second, 15*time.Second, 45*time.Second, 2*time.Minute))
	}
	return f
}

// The processes and the calls around which the protocols have their narrow windows.
var (
	triggerProcesses = []string{"notify", "notify", "promote", "promote", "demote", "start", "stop", "watch-postmaster", "follow-new-primary"}
	triggerCalls     = []string{
		"SetProperty", "SetProperty", "SetScore", "SetPrivate", "PreferThisCIB", "ReplaceRecord", "ChangeSetting",
		"Promote", "Launch", "Shutdown", "HaltReceiver",
	}
)

func randomTrigger(r *machine.Rand) (t Trigger) {
	switch r.IntN(3) {
	case 0:
		return Trigger{Delay: r.Between(0, machine.Pick(r, time.Second, 5*time.Second, 15*time.Second))}
	case 1:
		t = Trigger{Process: machine.Pick(r, triggerProcesses...), Nth: 1 + r.IntN(machine.Pick(r, 5, 40))}
	default:
		t = Trigger{Call: machine.Pick(r, triggerCalls...), Nth: machine.Pick(r, 1, 1, 1, 2, 3)}
	}
	if r.Chance(0.5) {
		t.Delay = r.Between(0, machine.Pick(r, 5*time.Millisecond, 100*time.Millisecond, time.Second))
	}
	return t
}

func (t Trigger) String() string {
	var parts []string
	if t.Calm {
		parts = append(parts, "when calm")
	}
	if t.Nth > 0 {
		text := fmt.Sprintf("at call %d", t.Nth)
		if t.Call != "" {
			text += " of " + t.Call
		}
		if t.Process != "" {
			text += " by " + t.Process
		}
		parts = append(parts, text)
	}
	if t.Delay > 0 || len(parts) == 0 {
		parts = append(parts, "after "+t.Delay.Round(time.Millisecond).String())
	}
	return strings.Join(parts, ", ")
}

func (f Fault) String() string {
	return fmt.Sprintf("%s: %s, %s%s", f.When, f.Kind, f.Target, f.duration())
}

func (f Fault) duration() string {
	switch f.For {
	case 0:
		return ""
	case Forever:
		return ", until the end"
	}
	return ", for " + f.For.Round(time.Millisecond).String()
}
