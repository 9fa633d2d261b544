package diverge

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// Occasion is the moment at which this node's WAL is compared with the cluster's.
type Occasion int

const (
	BeforeStart       Occasion = iota // a start, before PostgreSQL runs
	AfterStart                        // a start, when the standby accepts connections
	NotStreaming                      // the monitor of a standby that does not stream
	StillNotStreaming                 // later in the same monitor, if it has not streamed for timing.Settled
	NewPrimary                        // the WAL receiver is halted for a vote, and a new primary answers
	HoldExpired                       // the WAL receiver is halted for a vote, and no new primary has answered
	Halted                            // a monitor, while a possible divergence keeps the WAL receiver halted
	Voting                            // the standby votes, and the candidate is the last primary
	RefusedTimeline                   // a start, when PostgreSQL would refuse the timeline of its newest history file
)

// Outcome says whether this node has diverged.
type Outcome int

const (
	Unknown  Outcome = iota // nothing is shown; a start or a monitor continues, and a halted receiver stays halted
	Follows                 // the WAL receiver may connect
	Diverged                // this node can never follow the primary
)

// Need names one of the Facts that a verdict is waiting for.
type Need int

const (
	NeedNothing Need = iota
	NeedLocal
	NeedAnswer
	NeedRecord
	NeedStored
)

// Result is a verdict. It is final unless Need is set.
type Result struct {
	Need       Need
	Outcome    Outcome
	Divergence remote.Divergence // if the outcome is Diverged
}

// Facts are what a verdict is based on. Each costs a call, so it is nil until Verdict has asked for it.
type Facts struct {
	// Promoted are the nodes that Pacemaker considers promoted, if it says so. The record may show only the beginning
	// of their promotion.
	Promoted []string

	Local  *Local
	Answer *Answer
	Record *RecordRead      // read after the primary has answered, which may have written it meanwhile
	Stored *election.Stored // this node's own copy of the record, and its votes
}

// Local is the WAL that this node has, and the record to compare it with. It is zero if the WAL could not be read.
type Local struct {
	Known    bool
	LocalWAL datadir.WALPosition
	History  wal.History
	End      wal.Position     // the position that is compared
	Record   *election.Record // nil if there is none, or it could not be read
}

// Answer is the result of asking the server in primary_conninfo what a WAL receiver would ask.
type Answer struct {
	Upstream remote.Upstream
	Err      error
}

// RecordRead is the result of reading the cluster's record.
type RecordRead struct {
	Record *election.Record // nil if there is none
	Err    error
}

// rule is how the verdict is reached on one occasion.
type rule struct {
	checks []check // the first check that decides gives the verdict

	// Which of the divergences that the primary's answer shows are ignored; see remote.Divergence.
	ignorePending, ignoreUnread bool

	pendingIsUnknown bool // a pending divergence gives Unknown instead of Diverged
	unusableIsAbsent bool // an unreadable or outdated record counts as none, so the server's answer alone decides
}

// check is one step of a rule. If it does not decide, the next check is tried.
type check func(rule, Facts) (result Result, decided bool)

var rules = map[Occasion]rule{
	// The primary's answer outranks the record, which may date from before a restore of the cluster. A start trusts
	// that answer even without a usable record, because the standby would confirm commits as soon as it runs.
	BeforeStart: {
		checks:        []check{followsByRecord, divergedByPrimary, followsByPrimary, divergedFromRecordedPrimary},
		ignorePending: true, unusableIsAbsent: true,
	},

	// A running standby is not stopped by the primary's answer while the record cannot be read. A pending divergence is
	// left to a later monitor, which finds it when the standby has replayed that WAL.
	AfterStart:        {checks: []check{withoutHistory(divergedByRecord), divergedByPrimary}, ignorePending: true},
	NotStreaming:      {checks: []check{divergedByPrimary}, ignorePending: true},
	StillNotStreaming: {checks: []check{withoutHistory(divergedByRecord)}},

	// A receiver with pending WAL stays halted. Example: n3 has received WAL up to LSN 300 and replayed up to LSN 100,
	// and n2 begins its timeline at LSN 200. n3 would confirm commits of n2 that it does not have.
	NewPrimary:  {checks: []check{divergedByPrimary, followsUnlessInDoubt}, pendingIsUnknown: true},
	HoldExpired: {checks: []check{divergedByRecord}},

	// A pending divergence counts, because a halted replay would never reach it.
	Halted: {checks: []check{divergedByPrimary, followsCurrentPrimary}, ignoreUnread: true},

	Voting:          {checks: []check{divergedFromRecordedPrimary}},
	RefusedTimeline: {checks: []check{followsRecordedHistory}},
}

// Verdict decides whether this node has diverged, or names the next fact that it needs for that.
func Verdict(o Occasion, f Facts) Result {
	r := rules[o]
	for _, c := range r.checks {
		if result, decided := c(r, f); decided {
			return result
		}
	}
	return Result{Outcome: Unknown}
}

// divergedByPrimary accepts a divergence in the answer of a server that has the cluster's history.
func divergedByPrimary(r rule, f Facts) (Result, bool) {
	if f.Answer == nil {
		return Result{Need: NeedAnswer}, true
	}
	divergence := f.Answer.Upstream.Divergence
	if divergence == nil {
		return Result{}, false
	}
	ignoredAsPending, ignoredAsUnread := divergence.Pending && r.ignorePending, divergence.Unread && r.ignoreUnread
	switch {
	case ignoredAsPending || ignoredAsUnread:
		return Result{}, false
	case f.Record == nil:
		return Result{Need: NeedRecord}, true
	case !r.trustsServer(f):
		// Example: n1 has outlived its fencing, and n3 has followed the successor n2. Compared with n1, n3 has
		// diverged. If that counted, n3 would be stopped although all its WAL is the cluster's.
		return Result{}, false
	case divergence.Pending && r.pendingIsUnknown:
		return Result{Outcome: Unknown}, true
	}
	return Result{Outcome: Diverged, Divergence: *divergence}, true
}

// trustsServer reports whether the answer counts as that of the cluster's primary.
func (r rule) trustsServer(f Facts) bool {
	up, record := f.Answer.Upstream, f.Record.Record
	if r.unusableIsAbsent && isOutdated(record, up, f.Promoted) {
		record = nil
	}
	canTell := f.Record.Err == nil || r.unusableIsAbsent
	return canTell && hasClusterHistory(up, record, f.Promoted)
}

// isOutdated reports whether the record lacks the promotion of the promoted nodes, and the server's timeline.
//
// Example: n2 has replaced n1. n1 joins with diverged WAL, and its CIB brings back the record that names n1. n1 is
// started before n2 has written its own record back. By the old record n2 does not have the cluster's history, so n1
// would ignore the answer of n2, and start.
func isOutdated(record *election.Record, up remote.Upstream, promoted []string) bool {
	lacksTimeline := record != nil && up.Timeline > record.History.Timeline
	return lacksTimeline && !slices.Contains(promoted, record.LastToldToPromote())
}

// hasClusterHistory reports whether a server is on the record's timeline, or on the timeline of a promotion which the
// record shows as begun. Without a record it is enough that the server is not behind. Compared with an old primary that
// still runs, or with a primary that was promoted by hand, every healthy standby has diverged.
func hasClusterHistory(up remote.Upstream, record *election.Record, promoted []string) bool {
	if record == nil {
		return !up.Behind
	}
	return record.HasHistory(up.History) ||
		slices.ContainsFunc(promoted, func(node string) bool { return record.KnowsAsPrimary(node, up.History) })
}

// followsByPrimary accepts an answer that shows no divergence, unless the promoted node has yet to begin its timeline.
//
// Example: n2 is told to promote at LSN 200, and still replays on the old timeline. n1 asks with WAL up to LSN 300.
// Both are on the same timeline, so n1 only seems to be ahead. It has diverged as soon as n2 begins the new timeline.
func followsByPrimary(_ rule, f Facts) (Result, bool) {
	if f.Answer == nil {
		return Result{Need: NeedAnswer}, true
	}
	early := f.Local.Record.IsLeaving(f.Answer.Upstream.Timeline, f.Promoted...)
	return Result{Outcome: Follows}, f.Answer.hasHistory() && f.Answer.showsNoDivergence() && !early
}

// followsCurrentPrimary accepts an answer that shows no divergence, unless that primary may have a successor. Example:
// n3 has voted for n2, and the old primary n1 still answers. n3 has not diverged from n1, but must not confirm its
// commits.
//
// The record is read only if what this node has stored leaves the question open, so that a slow CIB does not keep the
// node from a new primary.
func followsCurrentPrimary(_ rule, f Facts) (Result, bool) {
	switch {
	case f.Answer == nil:
		return Result{Need: NeedAnswer}, true
	case !f.Answer.showsNoDivergence():
		return Result{}, false
	case f.Stored == nil:
		return Result{Need: NeedStored}, true
	case f.Stored.Record != nil && !f.Stored.MayHaveLeft(f.Answer.Upstream.Timeline):
		return Result{Outcome: Follows}, true
	case f.Record == nil:
		return Result{Need: NeedRecord}, true
	}
	current := election.Stored{Record: f.Record.Record}
	return Result{Outcome: Follows}, f.Record.Err == nil && !current.MayHaveLeft(f.Answer.Upstream.Timeline)
}

// followsUnlessInDoubt comes after divergedByPrimary. Only a divergence for which the record could not be read is still
// in doubt.
func followsUnlessInDoubt(_ rule, f Facts) (Result, bool) {
	return Result{Outcome: Follows}, f.Record == nil || f.Record.Err == nil
}

// followsByRecord spares the question to the primary if the record knows that primary, and all local WAL is in its
// history. The WAL must have been read to its end, because the unread rest may lie past the switch point. Files that
// cannot be read end the verdict: PostgreSQL's start gives the better message.
func followsByRecord(_ rule, f Facts) (Result, bool) {
	switch {
	case f.Local == nil:
		return Result{Need: NeedLocal}, true
	case !f.Local.Known:
		return Result{Outcome: Unknown}, true
	}
	_, left, known := f.Local.Record.DivergedFromPrimaryAt(f.Promoted, f.Local.History, f.Local.End)
	return Result{Outcome: Follows}, known && !left && f.Local.LocalWAL.Read
}

// followsRecordedHistory accepts local WAL that was read to its end, and that the record's timeline continues. A record
// on the local timeline may be from before a promotion.
func followsRecordedHistory(_ rule, f Facts) (Result, bool) {
	if f.Local == nil {
		return Result{Need: NeedLocal}, true
	}
	local := f.Local
	endIsKnown := local.Known && local.LocalWAL.Read
	recordHasOtherTimeline := local.Record != nil && local.End.Timeline != local.Record.History.Timeline
	if !endIsKnown || !recordHasOtherTimeline {
		return Result{}, false
	}
	_, left := local.Record.DivergedAt(local.History, local.End)
	return Result{Outcome: Follows}, !left && local.Record.History.Contains(local.End)
}

// divergedFromRecordedPrimary compares the local WAL with what the record knows of the promoted node's history.
func divergedFromRecordedPrimary(_ rule, f Facts) (Result, bool) {
	if f.Local == nil {
		return Result{Need: NeedLocal}, true
	}
	return f.Local.divergedAt(f.Local.Record.DivergedFromPrimaryAt(f.Promoted, f.Local.History, f.Local.End))
}

// divergedByRecord compares the local WAL with the record's switch points. A node that is past a switch point cannot
// follow, whichever server answers. Example: n2 has left the timeline at LSN 200, and its pg_hba.conf refuses n1. The
// record still shows that n1, with WAL up to LSN 300, has diverged.
func divergedByRecord(_ rule, f Facts) (Result, bool) {
	if f.Local == nil {
		return Result{Need: NeedLocal}, true
	}
	at, left := f.Local.Record.DivergedAt(f.Local.History, f.Local.End)
	return f.Local.divergedAt(at, left, f.Local.Known)
}

// withoutHistory applies a check only if the primary's history could not be fetched.
func withoutHistory(c check) check {
	return func(r rule, f Facts) (Result, bool) {
		switch {
		case f.Answer == nil:
			return Result{Need: NeedAnswer}, true
		case f.Answer.hasHistory():
			return Result{}, false
		}
		return c(r, f)
	}
}

// divergedAt is the result of a check that has compared the local WAL with a history from the record.
func (l Local) divergedAt(at wal.Position, left, known bool) (Result, bool) {
	if !left || !known {
		return Result{}, false
	}
	divergence := remote.Divergence{Left: at, Bytes: uint64(l.End.LSN - at.LSN)}
	return Result{Outcome: Diverged, Divergence: divergence}, true
}

// hasHistory reports whether the server has sent its history, or has another system identifier, so that there is
// nothing to compare. A server that refuses the connection sends neither.
func (a Answer) hasHistory() bool {
	hasIdentifiedItself := a.Upstream.History.Timeline != 0 || a.Upstream.Foreign
	return a.Err == nil && hasIdentifiedItself
}

// showsNoDivergence reports whether the two histories were compared, and the local WAL is in the server's.
func (a Answer) showsNoDivergence() bool {
	return a.Err == nil && a.Upstream.Compared && a.Upstream.Divergence == nil
}
