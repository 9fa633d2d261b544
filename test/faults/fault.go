package faults

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Mode is how commits are acknowledged.
type Mode string

// The two modes. Sync is the default of init, and ANY 1 of all nodes in the manual setup.
const (
	Sync  Mode = "sync"
	Async Mode = "async"
)

// Fault is one scenario: an injection, and what must come of it.
type Fault struct {
	ID    string // F1
	Title string // what is injected
	Must  string // what must happen
	// Modes in which it is played; both if nil.
	Modes []Mode
	// Variants are played in turn, one each round; the seed says with which one they begin. They need no names if there
	// is only one.
	Variants []string
	Every    bool     // one round plays all of them
	SyncOnly []string // those of them that are left out with asynchronous replication
	FullSize []string // the variants that need the full amount of data
	// Fits, if set, says whether a variant can be played on such a cluster.
	Fits func(s Shape, variant string) bool
	// Needs is the cluster that it is played on, as far as that is not the run's. What is zero is left as the run has
	// it, and so is the run's own parameter sync.
	Needs Shape
	// NeedsAsync is what asynchronous replication adds to that.
	NeedsAsync Shape
	// Prepare, if set, is done before the clients write and before anything counts.
	Prepare func(ctx context.Context, p *Play) error
	// Play injects and waits until the cluster has dealt with it. It returns a Breach for what the cluster did wrong,
	// and another error for what kept the scenario from being played.
	Play func(ctx context.Context, p *Play) error
	// Inspect, if set, is done when all nodes stream again, while the clients still write.
	Inspect func(ctx context.Context, p *Play) error
	// Restore, if set, undoes what Prepare did to the cluster.
	Restore func(ctx context.Context, p *Play) error
	// Spoils says that the cluster is of no use afterwards.
	Spoils bool
	// Bound is how long it may take in all, apart from wholeSlack; 6 min if zero.
	Bound time.Duration
}

func (f Fault) modes() []Mode {
	if f.Modes != nil {
		return f.Modes
	}
	return []Mode{Sync, Async}
}

// in is the scenario as it is played in a mode, with the variants that are; not ok where nothing is left to play.
func (f Fault) in(mode Mode) (played Fault, ok bool) {
	if !slices.Contains(f.modes(), mode) {
		return f, false
	}
	if mode == Sync || len(f.SyncOnly) == 0 {
		return f, true
	}
	f.Variants = slices.DeleteFunc(slices.Clone(f.Variants), func(v string) bool {
		return slices.Contains(f.SyncOnly, v)
	})
	return f, len(f.Variants) > 0
}

// plays is how often it is played in so many rounds.
func (f Fault) plays(rounds int) int {
	if f.Every {
		return rounds * len(f.Variants)
	}
	return rounds
}

// variant is the one of a play. Few rounds with one seed or another come by all of them.
func (f Fault) variant(play int, seed uint64) string {
	if len(f.Variants) == 0 {
		return ""
	}
	n := uint64(len(f.Variants))
	first := seed % n
	if f.Every {
		first = 0 // all of them are played anyway
	}
	return f.Variants[(uint64(play)+first)%n]
}

func (f Fault) bound() time.Duration { return cmp.Or(f.Bound, 6*time.Minute) + wholeSlack }

// Range is a number of times that something may happen.
type Range struct{ Min, Max int }

// Exactly is a range of one number.
func Exactly(n int) Range { return Range{Min: n, Max: n} }

// Allowance is what a scenario allows, and demands. What it does not allow is a breach or a remark: the zero value is
// that of a cluster to which nothing may happen.
type Allowance struct {
	AsyncLoss  bool           // with asynchronous replication, acknowledged rows may be lost
	Promotions Range          // each begins a timeline
	Starts     map[string]int // how often each node's PostgreSQL may be started at most
	Recoveries map[string]int // how often it may go through crash recovery at most; as Starts if nil
	Fencings   map[string]int // how often each node may be fenced at most
	Diverging  []string       // nodes that may have written what nobody has, and cannot follow any more
	// nodes on a timeline of their own: their votes do not count, and they must not be promoted
	Forked []string
	// FencedFirst is the node that must have been fenced before any other is promoted.
	FencedFirst string
	Serve       time.Duration // the budget from the fault until writes are acknowledged again
	Whole       time.Duration // the budget from the end of the injection until all nodes stream
	// Uncounted is what guaranteedTime does not count: the replay of WAL, and a fault that outlasts its injection.
	Uncounted time.Duration
	// Back, if set, is how soon after the end of the injection clients write again, and go on writing.
	Back time.Duration
	// FirstAttempt says that no promotion may fail.
	FirstAttempt bool
	// Frozen is when the primary of before was frozen, if it is thawed beside its successor. What it was sent until
	// then may have been confirmed by then, and is answered late: that is no second primary.
	Frozen time.Time
	// Retired says that the cluster ends without a primary, as it should. Nobody waits for writes, and the rows are
	// read from the primary of before.
	Retired bool
	// Reasons are regular expressions. Each must be found in the reason of a failed action, written "operation on node:
	// reason".
	Reasons []string
	// Unfit is a node on which PostgreSQL cannot run until a person has come. Its monitor may say so by a code that
	// bans it.
	Unfit string
	// Silent allows actions to fail without a reason, because the scenario kills them.
	Silent bool
	// Mute are nodes whose actions may fail without a reason, or be ended by Pacemaker, because what the scenario does
	// to them keeps every process from going on.
	Mute []string
}

// each gives several nodes the same number.
func each(n int, nodes ...string) map[string]int {
	m := map[string]int{}
	for _, node := range nodes {
		m[node] = n
	}
	return m
}

// explainsDivergenceOf reports whether so many nodes look diverged, and all of them may be. A standby that only asks
// for WAL which the primary has not written yet looks the same, and must not stop the clock.
func (a Allowance) explainsDivergenceOf(diverged map[string]string, n int) bool {
	for node := range diverged {
		if !slices.Contains(a.Diverging, node) {
			return false
		}
	}
	return len(diverged) == n
}
