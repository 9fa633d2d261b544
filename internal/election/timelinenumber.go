package election

import (
	"slices"

	"pgsqlms/internal/pg/wal"
)

// HighestTimeline returns the highest timeline number that any node may have used. A promotion must begin a higher
// number. Otherwise two nodes could begin the same number at the same LSN: PostgreSQL cannot tell these timelines
// apart, and one node would apply the other's WAL.
//
// me is the candidate's vote, and votes are the votes of the other nodes. In the examples, the record is on timeline 4,
// and n3 is the candidate.
func HighestTimeline(me Vote, votes []Vote, r *Record) wal.Timeline {
	taken := me.Position.Timeline // the highest number that is known to be used or skipped
	votes = append([]Vote{me}, votes...)
	var silent wal.Timeline   // how many further numbers absent nodes may have begun
	var reserved wal.Timeline // the highest number that an unfinished promotion set out to begin
	if r != nil {
		for n, next := range r.Next {
			if !r.hasVote(votes, next.Rule.Primary) {
				// Example: n2 was told to promote, and nothing was heard of it since. It may have begun timeline 5, or
				// a higher number after skipping one for each earlier attempt.
				silent = wal.Timeline(n + 1)
			} else if !sameName(next.Rule.Primary, me.Node) {
				// Example: n2 was told to promote, and votes on timeline 4. It may still have the history file of
				// timeline 5, which PostgreSQL writes before any WAL of that timeline (StartupXLOG). The candidate's
				// own attempts do not count, because PostgreSQL sees the files of its own node.
				reserved = r.lastSkipped() + 1
			}
		}
		taken, reserved = max(taken, r.lastSkipped()), max(reserved, r.Reserved)
		if votedForAbsent(votes) {
			// Example: n1 has stored a vote for n2, which is absent. The CIB may have lost the promotion of n2. So each
			// node that was voted for counts as one more attempt, after all the attempts that the record names.
			silent = wal.Timeline(len(r.Next) + len(candidates(votes)))
		}
	}
	for _, v := range votes {
		// Example: n2 was promoted by hand, and votes on timeline 6.
		taken = max(taken, v.Position.Timeline)
	}
	return max(taken+silent, reserved)
}

// Skipping returns r with the number reserved that its promotion will begin. The promotion leaves timeline from, and
// skips all numbers up to last. If it skips none, r is unchanged.
//
// How many numbers a promotion skips depends on its votes, so a later election cannot work that out. Example: n2 leaves
// timeline 4, skips 5 to 9, begins 10, and is lost. Without the reservation, n3 could only estimate that, and might
// begin timeline 8. A standby that has fetched the history files of n2 would then never follow n3.
func (r Record) Skipping(from, last wal.Timeline) Record {
	if last > from {
		r.Reserved = last + 1
	}
	return r
}

// lastSkipped returns the number after which the unfinished promotions begin their timelines.
func (r *Record) lastSkipped() wal.Timeline {
	if r.Reserved > r.History.Timeline {
		return r.Reserved - 1
	}
	return r.History.Timeline
}

// TimelineReplacedBy returns a timeline number that the promotion of candidate goes beyond, and that the primary before
// candidate has not gone beyond. A voter takes a primary for the new primary only if its timeline is higher. The result
// is zero if candidate replaces no other node.
func (r *Record) TimelineReplacedBy(candidate string) wal.Timeline {
	switch {
	case r == nil || r.PromotedLast(candidate):
		return 0
	case len(r.Next) == 0:
		// The candidate replaces the record's primary.
		return r.History.Timeline
	case sameName(r.LastToldToPromote(), candidate):
		// The record already shows the candidate's promotion, which has skipped the numbers of all earlier attempts.
		return r.lastSkipped()
	}
	// The replaced primary was still promoting, so it may run on a later timeline than the record's. Going by the
	// record's, a voter would take it for the new primary after a wrong fencing, and resume its WAL receiver
	// (invariant 5).
	return r.lastSkipped() + 1
}

// hasVote reports whether node has voted since its promotion began. An earlier vote says nothing about how the
// promotion ended. Example: n2 votes on timeline 4, is promoted to timeline 5, and gives no new vote. Its old vote
// still says 4.
func (r *Record) hasVote(votes []Vote, node string) bool {
	for _, v := range votes {
		if sameName(v.Node, node) {
			return v.Serial == r.Serial || v.History.Timeline == 0 // a vote of PAF has no serial, and no history
		}
	}
	return false
}

// highestTimelineBefore returns the highest timeline number that may be in use when a promotion begins a term. For each
// term that the promotion advances, an absent node may have begun a timeline.
//
// Example: the record is in term 0, on timeline 4. n2 may have begun timeline 5 in term 0, and n3 timeline 6 in term 1,
// while the CIB has lost both promotions. So n1, which begins term 2, skips both numbers.
func highestTimelineBefore(term Term, r *Record) wal.Timeline {
	if r == nil || term <= r.Version().Term() {
		return 0
	}
	promotions := Term(len(r.Next)) + term - r.Version().Term()
	// The count is capped, because a term that was taken from the clock is far ahead.
	return r.lastSkipped() + wal.Timeline(min(promotions, MaxAncestors))
}

// SkipToOwnTimeline returns the last number that node skips if it has to skip at least the numbers up to last. nodes
// are all nodes of the cluster.
//
// Every node has its own numbers, by its place among the sorted names. Of three nodes, n1 has 3, 6, 9 and so on, n2 has
// 4, 7, 10, and n3 has 2, 5, 8. So two nodes with the same list of nodes begin different timelines, even if neither
// knows how many numbers the other has skipped.
func SkipToOwnTimeline(last wal.Timeline, node string, nodes []string) wal.Timeline {
	nodes = slices.Sorted(slices.Values(union(nodes, []string{node})))
	place := slices.IndexFunc(nodes, func(n string) bool { return sameName(n, node) })
	for int(last+1)%len(nodes) != place {
		last++
	}
	return last
}
