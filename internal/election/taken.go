package election

import "pgsqlms/internal/wal"

// Taken is the highest number of a timeline that anybody may have begun: a promotion
// must begin a higher one. A node whose promotion was begun and that does not vote may
// have come as far as the next number, after skipping one for each attempt before its own.
// A silent candidate that the record does not name comes after all that it does.
func Taken(me Vote, votes []Vote, r *Record) wal.Timeline {
	taken := me.Position.Timeline
	votes = append([]Vote{me}, votes...)
	silent := wal.Timeline(0)
	if r != nil {
		for n, next := range r.Next {
			if !r.hasVote(votes, next.Rule.Primary) {
				silent = wal.Timeline(n + 1)
			}
		}
		taken = max(taken, r.History.Timeline)
		if len(silentCandidates(votes)) > 0 {
			silent = wal.Timeline(len(r.Next) + len(candidates(votes)))
		}
	}
	for _, v := range votes {
		taken = max(taken, v.Position.Timeline)
	}
	return taken + silent
}

// hasVote says whether the node voted since the promotion was begun: a vote that was left
// over from before tells nothing of how it ended.
func (r *Record) hasVote(votes []Vote, node string) bool {
	for _, v := range votes {
		if sameName(v.Node, node) {
			return v.Serial == r.Serial || v.History.Timeline == 0
		}
	}
	return false
}

// TakenBefore is the same for a promotion that begins a term: in each one before it, an absent node may have begun a timeline.
// The number is bounded, since a term that was taken from the clock is far ahead.
func TakenBefore(t Term, r *Record) wal.Timeline {
	if r == nil || t <= r.Version().Term() {
		return 0
	}
	return r.History.Timeline + wal.Timeline(min(Term(len(r.Next))+t-r.Version().Term(), MaxAncestors))
}
