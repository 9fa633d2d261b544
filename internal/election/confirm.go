package election

import (
	"maps"
	"slices"
)

// Before commits are acknowledged by a new rule, no election may be left that goes by an older one. The functions here say
// whose confirmation is still missing for that. docs/dev/election.md has the argument.

// Peer is what a primary knows of another node.
type Peer struct {
	Node      string
	Away      bool       // Pacemaker has stopped its instance, or has fenced the node
	Knowledge *Knowledge // nil where it publishes none
	HasCopy   bool       // without Knowledge: it is off, or its own copy of the CIB has the record
}

// Unaware are the peers that may vote by a record before this version, and be believed.
func Unaware(version Version, peers []Peer) (nodes []string) {
	for _, p := range peers {
		aware := p.HasCopy
		if k := p.Knowledge; k != nil {
			aware = !k.Version.Before(version) || p.Away && !k.Unbroken
		}
		if !aware {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// MayChange says whether a primary's commits may go by want instead of r, although some nodes know r only: either their votes do
// not settle r, or whatever votes settle r settle want, too. It goes on alone only if there is no such node.
func (r Rule) MayChange(want Rule, unaware []string) bool {
	if want.IsAlone() {
		return len(unaware) == 0
	}
	return !r.settledBy(unaware) || r.covers(want)
}

// Uninformed are the nodes that keep a candidate from being promoted: they have not stored a vote for it, and could hold another
// election by this record without it; or they have stored a later record. known is what the nodes publish.
func (r *Record) Uninformed(candidate string, known map[string]Knowledge) (nodes []string) {
	for _, node := range slices.Sorted(maps.Keys(known)) {
		k := known[node]
		if r.Version().Before(k.Version) {
			return []string{node}
		}
		if k.Unbroken && !sameName(node, candidate) && !k.HasVotedFor(candidate) {
			nodes = append(nodes, node)
		}
	}
	if slices.ContainsFunc(r.rules(), func(rule Rule) bool { return rule.Need > 0 && rule.settledBy(nodes) }) {
		return nodes
	}
	return nil
}

// Confirm is Decide for the promotion itself. The candidate wins only by votes that their nodes have stored as given to it, and
// only in a later term than any silent candidate may have begun.
func Confirm(q Question) Outcome {
	candidate := q.Candidate.Node
	o := Decide(q)
	if o.Winner != candidate || o.Reigns || !o.guarded {
		return o
	}
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), func(v Vote) bool {
		return v.Knowledge != nil && v.Knowledge.VotedFor[candidate] <= q.Record.Version().Term() // none, or one of an earlier term
	})
	if o = Decide(q); o.Winner != candidate || !o.doubt.needsTerm() {
		return o
	}
	o.Term = termFor(candidate, o.doubt.votes)
	silent := silentCandidates(o.doubt.votes)
	for _, node := range silent.Nodes() {
		if silent[node] >= o.Term {
			o.Winner, o.Settled, o.Awaits = "", false, append(o.Awaits, Wait{Primary: node, Doubt: LaterTimeline})
		}
	}
	return o
}
