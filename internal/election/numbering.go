package election

import (
	"slices"

	"pgsqlms/internal/wal"
)

// takeoverSkip is how many timeline numbers a site that takes over leaves to the other one. That may restart, and promote its last
// primary at the very same LSN. With the same number, too, nothing would tell the two timelines apart.
const takeoverSkip wal.Timeline = 10

// IsTakenOverBy reports whether h leaves the record's lineage with the promotion of another site, which the number shows: no
// promotion within the cluster leaves the record without a trace, and also skips just that many. The other site may have taken
// over from an earlier timeline than the record's, if this one has restarted meanwhile.
func (r *Record) IsTakenOverBy(h wal.History) bool {
	if r == nil {
		return false
	}
	return slices.ContainsFunc(h.Ancestors, func(from wal.Ancestor) bool {
		begun, found := h.Until(from.Timeline + takeoverSkip + 1)
		shared := from.Timeline == r.History.Timeline || r.History.IsAncestor(from.Timeline)
		return found && shared && begun.Parent() == from && begun.Timeline > max(r.History.Timeline, r.Reserved)
	})
}

// Numbering holds the facts from which a promotion chooses its term and its timeline.
type Numbering struct {
	Candidate  Vote
	Others     []Vote
	Record     *Record
	Transition Transition
	Guard      bool
	Outsiders  []string

	Term      Term         // see Outcome.Term
	ClockTerm Term         // later than any term begun before, if the clocks are right
	Confirmed wal.Timeline // the one that the candidate was receiving when its record was last confirmed
	Takeover  bool         // there is no record, and this site may be taking over from another

	Available     []string        // Pacemaker's list of nodes, which also has those without data
	DatabaseNodes func() []string // called only in doubt, because it reads the CIB while clients wait
}

// Choose returns the term that the promotion begins, or zero, and the last timeline number that it skips.
//
// Absent nodes may have gone through promotions that the CIB has lost, and may come back with their timelines and their record. With a
// record, a promotion that skips any number begins one of its own, because no other node can tell how many it skips.
func (n Numbering) Choose() (term Term, last wal.Timeline) {
	term, last = n.Term, max(HighestTimeline(n.Candidate, n.Others, n.Record), highestTimelineBefore(n.Term, n.Record))
	if n.Takeover {
		last += takeoverSkip
	}
	if n.Record == nil {
		return term, last
	}
	missed, byClock := n.mayHaveMissed()
	if byClock {
		term = max(term, n.ClockTerm)
	}
	if missed {
		last++ // that node may have begun the very next number
	}
	if last > n.Candidate.Position.Timeline {
		last = SkipToOwnTimeline(last, n.Candidate.Node, n.DatabaseNodes())
	}
	return term, last
}

// mayHaveMissed reports whether an absent node may have been promoted without the candidate's knowledge, and whether the term must come
// from the clock.
//
// With the guard the stored votes limit the term, but see mayShareNoVoter. Without, it is from the clock if any node is absent:
// that node may have stored a record with such a term, even if it was never promoted.
func (n Numbering) mayHaveMissed() (missed, byClock bool) {
	r, votes := n.Record, append([]Vote{n.Candidate}, n.Others...)
	voters, elected := NodesOf(votes), n.Transition.Kind != Switchover
	informed := n.knowsLastPrimary(voters)
	if n.Guard && r.Synchronous() {
		rival := elected && votedForAbsent(votes)
		return rival || !informed && n.absentCouldElect(voters), elected && n.mayShareNoVoter()
	}
	if informed {
		return false, elected && !subset(n.Available, voters)
	}
	absent := !subset(n.DatabaseNodes(), voters)
	return absent, absent || !slices.Contains(voters, r.LastToldToPromote())
}

// absentCouldElect reports whether the nodes that have not voted are enough for an election of their own.
func (n Numbering) absentCouldElect(voters []string) bool {
	return n.Record.SettledBy(append(except(n.DatabaseNodes(), voters...), n.Outsiders...))
}

// mayShareNoVoter reports whether the other of two nodes may have been elected without this one, as this one is now without it. No
// stored vote orders two such elections, so only the clock shows which was the later one. An unbroken node's election is the first in
// any case, unless that node has voted for the other.
func (n Numbering) mayShareNoVoter() bool {
	own := n.Candidate
	if own.StoredSummary == nil || len(n.Others) > 0 || own.StoredSummary.RecordIsCurrent && !votedForAbsent([]Vote{own}) {
		return false
	}
	return len(n.DatabaseNodes()) == 2 && n.absentCouldElect([]string{own.Node})
}

// knowsLastPrimary reports whether no promotion can have been missed. Either Pacemaker names an old primary that the record names, too,
// or that votes. Or it names none, and the candidate has followed the record's primary to its end.
func (n Numbering) knowsLastPrimary(voters []string) bool {
	r, old := n.Record, n.Transition.OldPrimary
	if old == "" {
		return n.Confirmed == r.History.Timeline
	}
	return slices.Contains(slices.Concat(voters, r.Successors(), []string{r.Node}), old)
}
