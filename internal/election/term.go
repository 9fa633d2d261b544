package election

import (
	"maps"
	"slices"
)

// A node that is absent from an election may have written records that no voter has seen, and may bring them back. The records
// of the winner have to count as later than those. So the serials are divided into terms, and such an election begins a new one.

// serialsPerTerm is more promotions than a cluster sees.
const serialsPerTerm = 1_000_000

// Term is a serial divided by serialsPerTerm.
type Term uint64

// Term is the one that a record of this version is of.
func (v Version) Term() Term { return Term(v.Serial / serialsPerTerm) }

// Backed are candidates that have been voted for, each with the highest term that it may begin by that vote.
type Backed map[string]Term

// Nodes are the candidates, in order.
func (b Backed) Nodes() []string { return slices.Sorted(maps.Keys(b)) }

// with are these and the others.
func (b Backed) with(others Backed) Backed {
	all := Backed{}
	maps.Copy(all, b)
	for node, term := range others {
		all[node] = max(all[node], term)
	}
	return all
}

// without are these but for some nodes. It is nil for none.
func (b Backed) without(nodes ...string) (rest Backed) {
	for _, node := range except(b.Nodes(), nodes...) {
		rest = rest.with(Backed{node: b[node]})
	}
	return rest
}

// highest is the highest of their terms, and t at least.
func (b Backed) highest(t Term) Term {
	for _, term := range b {
		t = max(t, term)
	}
	return t
}

// candidates are those that any of the voters has voted for.
func candidates(votes []Vote) (all Backed) {
	for _, v := range votes {
		if v.Knowledge != nil {
			all = all.with(v.Knowledge.VotedFor)
		}
	}
	return all
}

// silentCandidates are those of them that do not vote now.
func silentCandidates(votes []Vote) Backed { return candidates(votes).without(NodesOf(votes)...) }

// NodesOf are the nodes that have given these votes.
func NodesOf(votes []Vote) (nodes []string) {
	for _, v := range votes {
		nodes = append(nodes, v.Node)
	}
	return nodes
}

// termFor is the highest term that all who have stored a vote for a candidate let it begin; zero if none has.
func termFor(candidate string, votes []Vote) (t Term) {
	for _, v := range votes {
		if v.Knowledge.HasVotedFor(candidate) && (t == 0 || v.Knowledge.VotedFor[candidate] < t) {
			t = v.Knowledge.VotedFor[candidate]
		}
	}
	return t
}

// Prefers says that a node's stored vote lets a candidate begin a later term than any other one that is not among the voters.
// A primary that hands over gives all of them the same.
func (k Knowledge) Prefers(candidate string, voters []Vote) bool {
	return k.VotedFor[candidate] > k.VotedFor.without(append(NodesOf(voters), candidate)...).highest(0)
}

// needsTerm says whether an absent node may have written records that the voters have not seen.
func (d doubt) needsTerm() bool {
	begun := slices.ContainsFunc(d.record.Next, func(a Attempt) bool { return containsName(d.absent, a.Rule.Primary) })
	return begun || len(silentCandidates(d.votes)) > 0 || len(d.absent) > 0 && !d.record.SettledBy(d.unbroken)
}

// InTerm is the record of a promotion that begins a term; see Outcome.Term.
func (r Record) InTerm(t Term) Record {
	r.Serial = max(r.Serial, uint64(t)*serialsPerTerm)
	return r
}
