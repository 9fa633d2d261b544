package sim

import (
	"fmt"
	"strings"
	"time"
)

// Plan is all that decides a run. It is plain data, so that a test can write one, and Shrink can leave faults out.
type Plan struct {
	Seed   uint64 // for the models' own choices, such as how long each call takes
	Setup  Setup
	Faults []Fault
	// Early begins the faults as soon as the first record is written, before a standby's monitor has seen it.
	Early bool `json:",omitempty"`
}

// Fault is one thing that happens to the cluster. Its trigger is armed when the fault before it has been injected.
type Fault struct {
	When   Trigger
	Kind   Kind
	Target Target
	// For is how long the fault lasts, if it is of a kind that does.
	For time.Duration
	// From is the moment from which For counts. So faults overlap, and end at moments that matter.
	From Moment `json:",omitempty"`
	// With is a node that a partition leaves on the target's side, as the only one. Without it, Choice decides.
	// For a switchover it is the node on which the command runs, by default the DC.
	With Target `json:",omitempty"`
	// Choice decides all else, such as which standby is meant, or in which order nodes boot.
	Choice uint64
}

// Forever is the duration of a fault that only the end of the run removes.
const Forever = 24 * time.Hour

// Moment is an event in the course of a plan.
type Moment string

// The moments.
const (
	Injection     Moment = ""
	NextFault     Moment = "the next fault"     // that counts from another moment than this
	NextPromotion Moment = "the next promotion" // when PostgreSQL is told to promote; at the latest with NextPrimary
	// when the episode's faults have begun and there is a primary, or that is given up
	NextPrimary Moment = "the next primary"
)

// Target says which node a fault hits. It is found when the fault is injected.
type Target string

// The targets.
const (
	Primary  Target = "the primary"       // or the last one
	Standby  Target = "a standby"         // any other node
	Running  Target = "a running standby" // if there is none, any
	Newest   Target = "the standby that was started last"
	Furthest Target = "the standby with the most WAL"
	Cascaded Target = "a standby that streams from another one" // if there is none, a running one
	DC       Target = "the DC"
	Nobody   Target = "nobody"    // only for With
	Caller   Target = "that node" // of the call that has triggered the fault, or else of the fault before
)

// Trigger says when a fault is injected. Its parts are waited for in this order, each for a limited time.
type Trigger struct {
	// Calm waits until commits are acknowledged and Pacemaker is idle. Meanwhile the administrator repairs what needs a
	// person.
	Calm bool
	// If Nth is not 0, the trigger waits for so many calls, of processes named Process and with the name Call. Empty
	// matches any.
	Process, Call string
	Nth           int
	// Without a Delay, a fault that a call triggers comes before the call takes effect.
	Delay time.Duration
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
	target := f.Target
	if f.With != "" {
		target += " with " + f.With
	}
	return fmt.Sprintf("%s: %s, %s%s", f.When, f.Kind, target, f.duration())
}

func (f Fault) duration() string {
	switch {
	case f.For == 0:
		return ""
	case f.For == Forever:
		return ", until the end"
	case f.From != Injection:
		return fmt.Sprintf(", until %s after %s", f.For.Round(time.Millisecond), f.From)
	}
	return ", for " + f.For.Round(time.Millisecond).String()
}
