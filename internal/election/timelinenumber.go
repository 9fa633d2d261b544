package election

import (
	"slices"

	"pgsqlms/internal/wal"
)

// HighestTimeline returns the highest timeline number that any node may have used; a promotion must begin a higher one. A node whose
// promotion was begun, and that does not vote, may have reached the next number after skipping one for each earlier
// attempt. An absent candidate that the record does not name counts as coming after all that it names. One that votes on the
// earlier timeline may still have the next one's history file, which PostgreSQL writes before any WAL of it (StartupXLOG).
func HighestTimeline(me Vote, votes []Vote, r *Record) wal.Timeline {
	taken := me.Position.Timeline
	votes = append([]Vote{me}, votes...)
	var silent, reserved wal.Timeline
	if r != nil {
		for n, next := range r.Next {
			if !r.hasVote(votes, next.Rule.Primary) {
				silent = wal.Timeline(n + 1)
			} else if !sameName(next.Rule.Primary, me.Node) {
				reserved = r.lastSkipped() + 1
			}
		}
		taken, reserved = max(taken, r.lastSkipped()), max(reserved, r.Reserved)
		if len(absentCandidates(votes)) > 0 {
			silent = wal.Timeline(len(r.Next) + len(candidates(votes)))
		}
	}
	for _, v := range votes {
		taken = max(taken, v.Position.Timeline)
	}
	return max(taken+silent, reserved)
}

// Skipping returns r, which notes a promotion from timeline from, for one that skips all numbers up to last.
//
// How many numbers a promotion skips depends on its votes, so a later election cannot work that out. Without this note it might
// begin the same number, or one of which a standby has fetched the placeholder.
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

// TimelineReplacedBy returns a timeline number that the promotion of candidate goes beyond, and that the last primary before it has
// not: that one may still have been promoting. It is zero if there is no such primary.
func (r *Record) TimelineReplacedBy(candidate string) wal.Timeline {
	switch {
	case r == nil || r.PromotedLast(candidate):
		return 0
	case len(r.Next) == 0:
		return r.History.Timeline
	case sameName(r.LastToldToPromote(), candidate):
		return r.lastSkipped()
	}
	return r.lastSkipped() + 1
}

// hasVote reports whether node has voted since its promotion began. An earlier vote says nothing about how the promotion
// ended.
func (r *Record) hasVote(votes []Vote, node string) bool {
	for _, v := range votes {
		if sameName(v.Node, node) {
			return v.Serial == r.Serial || v.History.Timeline == 0
		}
	}
	return false
}

// highestTimelineBefore returns the highest timeline number that may be in use when a promotion begins term t: in each earlier term
// an absent node may have begun a timeline. The result is capped, because a term that was taken from the clock is far
// ahead.
func highestTimelineBefore(t Term, r *Record) wal.Timeline {
	if r == nil || t <= r.Version().Term() {
		return 0
	}
	return r.lastSkipped() + wal.Timeline(min(Term(len(r.Next))+t-r.Version().Term(), MaxAncestors))
}

// SkipToOwnTimeline returns the last number that node skips if it has to skip at least those up to last. nodes are all of the cluster.
//
// Every node has its own numbers, by its place among the sorted names. So two nodes with the same list of nodes begin different
// timelines, even if neither knows how many the other has skipped.
func SkipToOwnTimeline(last wal.Timeline, node string, nodes []string) wal.Timeline {
	nodes = slices.Sorted(slices.Values(union(nodes, []string{node})))
	place := slices.IndexFunc(nodes, func(n string) bool { return sameName(n, node) })
	for int(last+1)%len(nodes) != place {
		last++
	}
	return last
}
