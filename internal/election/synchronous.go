package election

import "slices"

// Synchronous reports whether the commits of the record's primary wait for a standby. If so, the winner of an election
// with the guard on has every acknowledged commit.
func (r *Record) Synchronous() bool { return r != nil && r.synchronous() }

// PrimaryHasVoted reports whether votes contain a vote that the record's primary gave after its promotion. The serial
// shows that: the vote with which the node won its own election has an earlier serial.
func (r *Record) PrimaryHasVoted(votes []Vote) bool {
	return r != nil && slices.ContainsFunc(votes, func(v Vote) bool {
		return sameName(v.Node, r.Node) && v.Serial == r.Serial
	})
}

// SettledBy reports whether every acknowledged commit is provably on at least one of these voters. The voters must
// settle each of the record's rules: see Rule.votesShort. With asynchronous replication no votes prove anything.
func (r *Record) SettledBy(voters []string) bool {
	return r.Synchronous() && !slices.ContainsFunc(r.rules(), func(rule Rule) bool { return !rule.settledBy(voters) })
}

// WaitsFor reports whether commits may wait for the confirmation of node, under the current rule.
func (r *Record) WaitsFor(node string) bool {
	return r != nil && len(r.Sync) > 0 && r.Sync[0].WaitsFor(node)
}

// WaitsFor reports whether the confirmation of node counts for commits.
func (r Rule) WaitsFor(node string) bool { return r.Need > 0 && containsName(r.Listed(), node) }

// PromotedLast reports whether node is known to be the last node that was promoted.
//
// It is false while another node's promotion is unfinished. Example: the record names n1, and shows that n2 was told to
// promote. n2 may be a primary by now, with commits that n1 lacks.
func (r *Record) PromotedLast(node string) bool {
	return r.promotedLastOf(node, func(string) bool { return true })
}

// promotedLastOf is PromotedLast for the unfinished promotions of only those nodes that count.
func (r *Record) promotedLastOf(node string, counts func(other string) bool) bool {
	isRival := func(a Attempt) bool { return !sameName(a.Rule.Primary, node) && counts(a.Rule.Primary) }
	return r != nil && r.Node == node && !slices.ContainsFunc(r.Next, isRival)
}

// Forecast is how an election without the primary would end, by the record's rules. It assumes that each voter's record
// is current, as is true of a standby that has streamed for a few seconds.
type Forecast int

// The forecasts.
const (
	WouldWait  Forecast = iota // for more votes
	WouldGuess                 // the guard is off, or there are no synchronous commits to prove
	WouldFetch                 // the proof needs the WAL of outsiders
	WouldProve                 // the votes alone locate every acknowledged commit
)

// Forecast answers whether one of these standbys could be elected if the primary were lost.
func (r *Record) Forecast(guard bool, standbys, outsiders []string) Forecast {
	switch {
	case !guard || !r.Synchronous():
		return WouldGuess
	case !r.SettledBy(slices.Concat(standbys, outsiders)):
		return WouldWait
	case r.Lowered != "":
		return WouldGuess
	case r.SettledBy(standbys):
		return WouldProve
	}
	return WouldFetch
}
