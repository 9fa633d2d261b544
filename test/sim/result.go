package sim

import (
	"fmt"
	"strings"
	"time"

	"pgsqlms/test/sim/machine"
)

// Check names a guarantee.
type Check string

// The checks, by what it means if one fails.
const (
	CommitLost       Check = "an acknowledged commit is lost"
	TwoPrimaries     Check = "two nodes acknowledge commits"
	OneDisk          Check = "a commit is acknowledged that only one of three or more nodes has"
	Unfounded        Check = "a commit is acknowledged that the standbys in the list do not have"
	NoPrimary        Check = "there is no primary, and no status names who is awaited"
	NotRecovered     Check = "the cluster does not recover"
	NoWrites         Check = "clients cannot write although a majority can prove that it has every commit"
	StaysOut         Check = "a node does not stream again without a person"
	SlownessFails    Check = "slowness fails a promotion"
	StillHeld        Check = "something stays held"
	HealthyStopped   Check = "a healthy PostgreSQL is given up"
	NeedlessWait     Check = "an election waits although the nodes that are up can settle it"
	NeedlessRefusal  Check = "the right node's promotion fails"
	VoteWithdrawn    Check = "a monitor takes back the vote for a promotion that is under way"
	NeedlessHalt     Check = "a WAL receiver is halted although the primary stays"
	NeedlessStart    Check = "a start waits for a standby that needs a primary in order to open"
	NeedlessRejoin   Check = "after a mere crash, commits wait for a diverged node"
	DivergedStarted  Check = "a diverged standby is started"
	LeftTimeline     Check = "a standby that is started streams from a replaced primary"
	ConsumerWaits    Check = "the consumer of a logical slot receives nothing although commits go on"
	DelayedPromoted  Check = "a delayed standby is promoted"
	NotLeftAlone     Check = "a delayed, nosync or voting node is taken for an ordinary one"
	BannedPromoted   Check = "a node that is banned from the promoted role is promoted"
	SitePromoted     Check = "a node of a standby site is promoted"
	NoTakeover       Check = "a standby site cannot take over"
	LostCommandMoves Check = "the constraint of a command that has lost its node demotes a primary"
	ArchiveGap       Check = "a restore from the archive does not find the primary's timeline"
	ArchiveLacks     Check = "the archive lacks WAL"
	ArchiveBurden    Check = "a gap is noted, or WAL is kept, although the archive is complete"
	RepairCorrupts   Check = "a repair corrupts the data"
	Panicked         Check = "the agent panics"
)

// Violation is a guarantee that was not kept.
type Violation struct {
	Check  Check
	At     time.Duration
	Detail string
}

// Result is what has come of a plan.
type Result struct {
	Plan      Plan
	Violation *Violation // the first one, which ends the run
	Injected  int        // how many of the faults
	Counts
	// Digest is a hash of all calls that the agent has made, with their arguments and times.
	Digest uint64
	// LongestGap is the longest time without an acknowledged commit, from the first fault on.
	LongestGap time.Duration
	// FailedActions counts the promotions and the recurring monitors that have failed.
	FailedActions int
	Timeline      []machine.Entry
}

// Counts are the figures of one or more runs.
type Counts struct {
	Failovers   int // another node has become the primary, and no administrator had asked for it
	Switchovers int // one had
	Takeovers   int // a standby site has become the active one
	Faults      int
	Commits     int // acknowledged
	Excused     int // of those, lost in a way that the manual allows
	Confirmed   int // fencings by the first level
	Outlived    int // of those, the ones whose target still ran as a primary
	Simulated   time.Duration
}

// Add adds the figures of other runs.
func (c *Counts) Add(other Counts) {
	c.Failovers += other.Failovers
	c.Switchovers += other.Switchovers
	c.Takeovers += other.Takeovers
	c.Faults += other.Faults
	c.Commits += other.Commits
	c.Excused += other.Excused
	c.Confirmed += other.Confirmed
	c.Outlived += other.Outlived
	c.Simulated += other.Simulated
}

// Report describes the run for a person, with at most so many of the timeline's last lines.
func (r Result) Report(lines int) string {
	var b strings.Builder
	if r.Violation != nil {
		fmt.Fprintf(&b, "seed %d: %s: %s\n", r.Plan.Seed, r.Violation.Check, r.Violation.Detail)
	} else {
		fmt.Fprintf(&b, "seed %d: no violation\n", r.Plan.Seed)
	}
	fmt.Fprintf(&b, "cluster: %s\nfaults:\n", r.Plan.Setup)
	for _, f := range r.Plan.Faults {
		fmt.Fprintf(&b, "  %s\n", f)
	}
	b.WriteString("timeline, in seconds:\n")
	omitted := max(0, len(r.Timeline)-lines)
	if omitted > 0 {
		fmt.Fprintf(&b, "  (%d earlier lines)\n", omitted)
	}
	for _, e := range r.Timeline[omitted:] {
		fmt.Fprintln(&b, e)
	}
	return b.String()
}
