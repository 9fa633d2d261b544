package election

import (
	"slices"

	"pgsqlms/internal/pg/wal"
)

// takeoverSkip is how many timeline numbers a site that takes over leaves to the other site.
//
// Example: site A is lost on timeline 1, and site B takes over. Site A boots again, and promotes its last primary at
// the very same LSN. If both began timeline 2, nothing would tell the two timelines apart. So site B begins 12.
const takeoverSkip wal.Timeline = 10

// IsTakenOverBy reports whether history leaves the record's lineage with the promotion of another site. A takeover
// skips exactly takeoverSkip numbers. A promotion within the cluster may skip as many, but the record then shows its
// number.
func (r *Record) IsTakenOverBy(history wal.History) bool {
	if r == nil {
		return false
	}
	return slices.ContainsFunc(history.Ancestors, func(from wal.Ancestor) bool {
		begun, found := history.Until(from.Timeline + takeoverSkip + 1)
		skipsLikeTakeover := found && begun.Parent() == from

		// The other site may have taken over from an earlier timeline than the record's. Example: it goes from timeline
		// 1 to 12, while this site restarts and goes from 1 to 2.
		leavesLineage := from.Timeline == r.History.Timeline || r.History.IsAncestor(from.Timeline)

		// A number that the record has reached or reserved comes from this cluster, as after its own takeover.
		isUnrecorded := begun.Timeline > max(r.History.Timeline, r.Reserved)
		return skipsLikeTakeover && leavesLineage && isUnrecorded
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
	Checked   wal.Timeline // what the candidate was receiving when it last checked its record with the primary
	Takeover  bool         // there is no record, and this site may be taking over from another

	Available     []string        // Pacemaker's list of nodes, which also has the nodes without data
	DatabaseNodes func() []string // called only in doubt, because it reads the CIB while clients wait
}

// Choose returns the term that the promotion begins, or zero, and the last timeline number that it skips. The new
// timeline is last+1.
//
// Absent nodes may have gone through promotions that the CIB has lost, and may come back with their timelines and their
// record. The term keeps their record from replacing the new record. The skipped numbers keep their timelines from
// looking like the new timeline.
func (n Numbering) Choose() (term Term, last wal.Timeline) {
	term = n.Term
	last = max(HighestTimeline(n.Candidate, n.Others, n.Record), highestTimelineBefore(n.Term, n.Record))
	if n.Takeover {
		last += takeoverSkip
	}
	if n.Record == nil {
		return term, last
	}
	missed, byClock := n.mayHaveMissed()
	if byClock {
		// No stored vote says which term an absent node may have begun; mayHaveMissed has the examples.
		term = max(term, n.ClockTerm)
	}
	if missed {
		// Example: n3 is promoted from timeline 2 to 3 without the knowledge of n2, and is lost. n2 would begin
		// timeline 3, too. If it did so at the same LSN, no history would show that n3 has diverged.
		last++
	}
	if last > n.Candidate.Position.Timeline {
		// No other node can tell how many numbers this promotion skips. Example: n2 skips some numbers for its term,
		// and is lost. n1 knows nothing of that, is elected by its own vote, and skips some numbers, too. Both could
		// arrive at the same number, unless each begins a number that only it may use.
		last = SkipToOwnTimeline(last, n.Candidate.Node, n.DatabaseNodes())
	}
	return term, last
}

// mayHaveMissed reports whether an absent node may have been promoted without the candidate's knowledge, and whether
// the term must come from the clock.
func (n Numbering) mayHaveMissed() (missed, byClock bool) {
	record, votes := n.Record, append([]Vote{n.Candidate}, n.Others...)
	voters, elected := NodesOf(votes), n.Transition.Kind != Switchover
	informed := n.knowsLastPrimary(voters)
	if n.Guard && record.Synchronous() {
		// Example: n1 has stored a vote for n3, which is absent now. n3 may have been promoted, and may have skipped to
		// a number of its own, which no estimate from the votes would reach.
		rival := elected && votedForAbsent(votes)

		// Example: n1 needs 2 of n2, n3, so n3 is elected by its own vote while the other instances are stopped. n3 is
		// lost, and the CIB loses its record. n1 and n2 then hold an election, and neither has voted for n3.
		unnoticed := !rival && !informed && n.absentCouldElect(voters)

		// With the guard, the stored votes show the highest term that an absent node can have begun. So the clock is
		// needed only if two elections may have no voter in common.
		return rival || unnoticed, elected && n.mayShareNoVoter()
	}

	// Without the guard, or with asynchronous replication, no stored vote shows that term. So an election takes its
	// term from the clock if any node is absent. The absent node need not have been promoted. Example: n3 stores the
	// record for its promotion with a term from the clock, and is lost before it writes the CIB. n2 is promoted
	// instead. If n2 stayed in the old term, n3 would return with the later record, and n2 would shut down.
	if informed {
		return false, elected && !subset(n.Available, voters)
	}
	// No election waits for an absent node here, so any absent node with data may have been elected meanwhile. The last
	// candidate may have a later record even if it no longer counts as a node with data.
	absent := !subset(n.DatabaseNodes(), voters)
	return absent, absent || !slices.Contains(voters, record.LastToldToPromote())
}

// absentCouldElect reports whether the nodes that have not voted are enough for an election of their own.
//
// The outsiders count on their side, because an outsider can serve any number of elections. Example: n1 needs 1 of n3,
// barman. n3 is elected with the WAL of barman, and is lost. n1 and n2 have stored nothing about that election.
func (n Numbering) absentCouldElect(voters []string) bool {
	return n.Record.SettledBy(append(except(n.DatabaseNodes(), voters...), n.Outsiders...))
}

// mayShareNoVoter reports whether the other of two nodes may have been elected without the candidate, just as the
// candidate is now elected without the other node. No stored vote orders these two elections, so only the clock shows
// which was the later one.
//
// Example: with sync=strict, n1 needs 1 of n2. While n2 is down, n1 is restarted and elected by its own vote. n1 is
// lost. n2 returns with the old record, and is elected by its own vote, too. Then n1 returns. If the record of n1
// counted as the later record, the healthy primary n2 would shut down.
func (n Numbering) mayShareNoVoter() bool {
	own := n.Candidate
	if own.StoredSummary == nil || len(n.Others) > 0 {
		return false
	}
	// While the candidate's record is current, the other node cannot have been promoted without the candidate's vote.
	isFirstElection := own.StoredSummary.RecordIsCurrent && !votedForAbsent([]Vote{own})
	if isFirstElection {
		return false
	}
	return len(n.DatabaseNodes()) == 2 && n.absentCouldElect([]string{own.Node})
}

// knowsLastPrimary reports whether the candidate cannot have missed a promotion.
func (n Numbering) knowsLastPrimary(voters []string) bool {
	record, oldPrimary := n.Record, n.Transition.OldPrimary
	if oldPrimary == "" {
		// Pacemaker names no old primary, so the candidate must have followed the record's primary to its end.
		return n.Checked == record.History.Timeline
	}
	// Pacemaker's old primary must vote, or be in the record. Example without the guard: n1 hands over to n3, whose
	// record reaches only a minority. n3 is fenced. Pacemaker names n3 as the old primary, while the record that n2
	// reads still names n1. Going by the record, n2 would begin the timeline that n3 has begun.
	return slices.Contains(slices.Concat(voters, record.Successors(), []string{record.Node}), oldPrimary)
}
