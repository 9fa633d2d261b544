package election

import (
	"maps"
	"slices"
)

// A node that is absent from an election may have written records that no voter has seen, and may bring them back. The
// winner's records must count as later than the absent node's records. So serials are divided into terms, and an
// election that may have missed a record begins a new term.
//
// Example: the record has serial 5. n2 is promoted twice, stores serial 9, and is lost without having acknowledged a
// commit. The CIB loses these writes. n3 is promoted, writes serial 7, and acknowledges commits. When n2 returns, its
// serial 9 would replace the record of n3, and n3 would shut down as a replaced primary. In term 1, n3 begins at serial
// 1000000 instead.

// serialsPerTerm is the size of a term: more promotions than a cluster ever has.
const serialsPerTerm = 1_000_000

// Term is a range of serials, numbered by the serial divided by serialsPerTerm. Any record of a later term is newer
// than all records of an earlier one.
type Term uint64

// Term returns the term that this version belongs to.
func (v Version) Term() Term { return Term(v.Serial / serialsPerTerm) }

// CandidateTerms maps each candidate that was voted for to the highest term that the vote lets it begin.
type CandidateTerms map[string]Term

// Nodes returns the candidates, sorted by name.
func (terms CandidateTerms) Nodes() []string { return slices.Sorted(maps.Keys(terms)) }

// with returns the union of terms and others, with the higher term for each node.
func (terms CandidateTerms) with(others CandidateTerms) CandidateTerms {
	all := CandidateTerms{}
	maps.Copy(all, terms)
	for node, term := range others {
		all[node] = max(all[node], term)
	}
	return all
}

// without returns terms without the given nodes, or nil if none is left.
func (terms CandidateTerms) without(nodes ...string) (rest CandidateTerms) {
	for _, node := range except(terms.Nodes(), nodes...) {
		rest = rest.with(CandidateTerms{node: terms[node]})
	}
	return rest
}

// highest returns the highest of the terms, and of atLeast.
func (terms CandidateTerms) highest(atLeast Term) Term {
	highest := atLeast
	for _, term := range terms {
		highest = max(highest, term)
	}
	return highest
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

// votedForAbsent reports whether a voter has stored a vote for a node that does not vote now, and that may have been
// promoted.
func votedForAbsent(votes []Vote) bool { return len(absentCandidates(votes)) > 0 }

// NodesOf returns the nodes that gave these votes.
func NodesOf(votes []Vote) (nodes []string) {
	for _, v := range votes {
		nodes = append(nodes, v.Node)
	}
	return nodes
}

// termFor returns the highest term that every stored vote for candidate allows, or zero if no voter has stored a vote
// for it.
//
// The lowest of the votes' terms counts, because any one voter may be the only link to the next election. Example: n1
// allows n2 term 1, and n2 allows itself term 2. n2 is promoted and lost. n1 takes n2 to be in term 1 at most, and
// allows n3 term 2. Had n2 begun term 2, its record could replace the record of n3.
func termFor(candidate string, votes []Vote) (lowest Term) {
	for _, v := range votes {
		if !v.StoredSummary.HasVotedFor(candidate) {
			continue
		}
		if allowed := v.StoredSummary.VotedFor[candidate]; lowest == 0 || allowed < lowest {
			lowest = allowed
		}
	}
	return lowest
}

// AllowsHigherTerm reports whether the old primary's stored vote lets candidate begin a higher term than any absent
// candidate can have begun. The summary is what oldPrimary has published.
//
// Example: n1 hands over to n2 and n3, both with term 2. n3 is then lost, and may have begun term 2, so n2 needs term
// 3. A winner gets no higher term than each of its votes allows. If the old vote of n1 were counted, n2 would get term
// 2, and DecideToPromote would refuse it in every attempt: no commit is lost, but there is no primary. So that vote is
// left out, and n1 is asked for a new vote, which allows term 3.
func (summary StoredSummary) AllowsHigherTerm(oldPrimary, candidate string, voters []Vote) bool {
	// The voters' votes show absent candidates, too. Their votes for the old primary do not count, because its own
	// summary would show its promotion. Example: after a reload, Pacemaker promotes the running primary n1 again. n3 is
	// lost just then, and returns with its stored vote for n1. When n1 hands over, that old vote must not make n1
	// itself look like an absent candidate.
	votedFor := summary.VotedFor.with(candidates(voters).without(oldPrimary))
	absent := votedFor.without(append(NodesOf(voters), candidate)...)
	return summary.VotedFor[candidate] > absent.highest(0)
}

// needsTerm reports whether an absent node may have written records that the voters have not seen.
func (d doubt) needsTerm() bool {
	// Example: the record shows that the promotion of n2 has begun, and n2 is absent. n2 may have stored the end of
	// that promotion, under the next serial.
	absentWasPromoting := slices.ContainsFunc(d.record.Next, func(a Attempt) bool {
		return containsName(d.absent, a.Rule.Primary)
	})

	// Example: n1 has stored a vote for n2, and n2 is absent. n2 may have stored a promotion that the CIB has lost.
	absentWasCandidate := votedForAbsent(d.votes)

	// The voters whose record is current are too few to rule out a promotion that no voter knows of. Example: n1 needs
	// 1 of n2. n2 is elected by its own vote while the other instances are stopped. n2 is lost, and the CIB loses its
	// record. Then n1 and n3 are started.
	mayHaveMissedRecord := len(d.absent) > 0 && !d.record.SettledBy(d.recordIsCurrent) && !d.electsItself()

	return absentWasPromoting || absentWasCandidate || mayHaveMissedRecord
}

// electsItself reports whether the election has a single vote, while the record says that its primary may have been
// alone. Only the primary's own vote settles that rule, so a single vote that wins is the primary's.
//
// Such an election needs no new term for a missed record. If a majority knows that the primary was alone, no other node
// has held an election. Otherwise the others can still hold one, and their record must be the later one: a primary that
// began a term at each of its restarts would outrank them when it returns, although it lacks their commits
// (invariant 4).
func (d doubt) electsItself() bool {
	return d.record.Majority > 0 && d.record.Alone() && len(d.votes) == 1
}

// InTerm returns the record for a promotion that begins term t; see Outcome.Term. The serial jumps to the beginning of
// the term, past every serial that an absent node can have reached in an earlier term. Term 0 changes nothing.
func (r Record) InTerm(t Term) Record {
	r.Serial = max(r.Serial, uint64(t)*serialsPerTerm)
	return r
}
