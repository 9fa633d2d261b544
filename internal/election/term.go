package election

import (
	"maps"
	"slices"
)

// A node that is absent from an election may have written records that no voter has seen, and may bring them back. The
// winner's records must count as later than those. So serials are divided into terms, and such an election begins a new
// term.

// serialsPerTerm is the size of a term: more promotions than a cluster ever has.
const serialsPerTerm = 1_000_000

// Term is a range of serials, numbered by the serial divided by serialsPerTerm. Any record of a later term is newer than
// all records of an earlier one.
type Term uint64

// Term returns the term that this version belongs to.
func (v Version) Term() Term { return Term(v.Serial / serialsPerTerm) }

// CandidateTerms maps each candidate that was voted for to the highest term that the vote lets it begin.
type CandidateTerms map[string]Term

// Nodes returns the candidates, sorted by name.
func (b CandidateTerms) Nodes() []string { return slices.Sorted(maps.Keys(b)) }

// with returns the union of b and others, with the higher term for each node.
func (b CandidateTerms) with(others CandidateTerms) CandidateTerms {
	all := CandidateTerms{}
	maps.Copy(all, b)
	for node, term := range others {
		all[node] = max(all[node], term)
	}
	return all
}

// without returns b without the given nodes, or nil if none is left.
func (b CandidateTerms) without(nodes ...string) (rest CandidateTerms) {
	for _, node := range except(b.Nodes(), nodes...) {
		rest = rest.with(CandidateTerms{node: b[node]})
	}
	return rest
}

// highest returns the highest term in b, but at least t.
func (b CandidateTerms) highest(t Term) Term {
	for _, term := range b {
		t = max(t, term)
	}
	return t
}

// candidates returns the nodes that any of the voters has stored a vote for.
func candidates(votes []Vote) (all CandidateTerms) {
	for _, v := range votes {
		if v.StoredSummary != nil {
			all = all.with(v.StoredSummary.VotedFor)
		}
	}
	return all
}

// absentCandidates returns the nodes that a voter has stored a vote for, and that do not vote now.
func absentCandidates(votes []Vote) CandidateTerms {
	return candidates(votes).without(NodesOf(votes)...)
}

// votedForAbsent reports whether a voter has stored a vote for a node that does not vote now, and that may have been promoted.
func votedForAbsent(votes []Vote) bool { return len(absentCandidates(votes)) > 0 }

// NodesOf returns the nodes that gave these votes.
func NodesOf(votes []Vote) (nodes []string) {
	for _, v := range votes {
		nodes = append(nodes, v.Node)
	}
	return nodes
}

// termFor returns the highest term that every stored vote for candidate allows, or zero if there is no such vote.
func termFor(candidate string, votes []Vote) (t Term) {
	for _, v := range votes {
		if v.StoredSummary.HasVotedFor(candidate) && (t == 0 || v.StoredSummary.VotedFor[candidate] < t) {
			t = v.StoredSummary.VotedFor[candidate]
		}
	}
	return t
}

// AllowsHigherTerm reports whether the stored votes of node, which are k, allow candidate a later term than any absent candidate may have begun,
// by what that node or any of the voters has stored. A primary that hands over allows all candidates the same term. The voters' votes for
// the node itself do not count, because k would show its promotion.
func (k StoredSummary) AllowsHigherTerm(node, candidate string, voters []Vote) bool {
	absent := k.VotedFor.with(candidates(voters).without(node)).without(append(NodesOf(voters), candidate)...)
	return k.VotedFor[candidate] > absent.highest(0)
}

// needsTerm reports whether an absent node may have written records that the voters have not seen.
func (d doubt) needsTerm() bool {
	begun := slices.ContainsFunc(d.record.Next, func(a Attempt) bool { return containsName(d.absent, a.Rule.Primary) })
	return begun || len(absentCandidates(d.votes)) > 0 || len(d.absent) > 0 && !d.record.SettledBy(d.recordIsCurrent) && !d.electsItself()
}

// electsItself reports whether the only vote is that of a primary which may have been alone. If a majority knows of that, no other node
// has held an election. If not, the others can still hold one, and their record must be the later one.
func (d doubt) electsItself() bool {
	return d.record.Majority > 0 && d.record.Alone() && len(d.votes) == 1
}

// InTerm returns the record for a promotion that begins term t; see Outcome.Term.
func (r Record) InTerm(t Term) Record {
	r.Serial = max(r.Serial, uint64(t)*serialsPerTerm)
	return r
}
