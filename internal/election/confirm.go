package election

import (
	"maps"
	"slices"
)

// Before commits are acknowledged under a new rule, it must be impossible to hold an election under an older one. The
// functions in this file return whose confirmation is still missing for that. docs/dev/election.md has the argument.

// Peer is what a primary knows about another node.
type Peer struct {
	Node          string
	Away          bool // Pacemaker has stopped its instance, or has fenced the node
	Offline       bool
	StoredSummary *StoredSummary // nil if it publishes none
	HasCopy       bool           // used without StoredSummary: the node is off, or its own copy of the CIB has the record
}

// Unaware returns the peers that could still vote by a record older than version, and whose vote would be trusted.
func Unaware(version Version, peers []Peer) (nodes []string) {
	for _, p := range peers {
		aware := p.HasCopy
		if k := p.StoredSummary; k != nil {
			aware = !k.Version.Before(version) || p.Away && !k.RecordIsCurrent
		}
		if !aware {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// MayChange reports whether a primary may acknowledge commits under want instead of r, although the nodes in unaware know
// only r. It may if their votes do not settle r, or if all votes that settle r also settle want. It may continue without
// any standby only if no node is unaware.
func (r Rule) MayChange(want Rule, unaware []string) bool {
	if want.IsAlone() {
		return len(unaware) == 0
	}
	return !r.settledBy(unaware) || r.covers(want)
}

// BlockingNodes returns the nodes that block the promotion of candidate: nodes that have not stored a vote for it and could
// hold another election by this record without it, or a node that has stored a later record. known is what the nodes
// publish. Those nodes could count the outsiders, too.
func (r *Record) BlockingNodes(candidate string, known map[string]StoredSummary, outsiders ...string) (nodes []string) {
	if later := r.laterOn(known); later != "" {
		return []string{later}
	}
	for _, node := range slices.Sorted(maps.Keys(known)) {
		if k := known[node]; k.RecordIsCurrent && !sameName(node, candidate) && !k.HasVotedFor(candidate) {
			nodes = append(nodes, node)
		}
	}
	if slices.ContainsFunc(r.rules(), func(rule Rule) bool { return rule.Need > 0 && rule.settledBy(union(nodes, outsiders)) }) {
		return nodes
	}
	return nil
}

// laterOn returns a node that has stored a later record than r; empty if there is none.
func (r *Record) laterOn(known map[string]StoredSummary) string {
	for _, node := range slices.Sorted(maps.Keys(known)) {
		if r.Version().Before(known[node].Version) {
			return node
		}
	}
	return ""
}

// Confirm is the stricter form of Decide for the promote action. The candidate wins only by votes that their nodes have
// stored as given to it, and only in a later term than any absent candidate may have begun.
//
// A voter that WaitForNone leaves out may seem to be such an absent candidate. The election is then repeated with its vote.
func Confirm(q Question) Outcome {
	o := confirm(q)
	if o.Winner == "" && o.guarded && q.Waiting == WaitForNone {
		q.Waiting = WaitIfNeeded
		if all := confirm(q); all.Winner == q.Candidate.Node {
			return all
		}
	}
	return o
}

func confirm(q Question) Outcome {
	candidate := q.Candidate.Node
	o := Decide(q)
	if o.Winner != candidate || o.AlreadyPrimary || !o.guarded {
		return o
	}
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), func(v Vote) bool {
		return v.StoredSummary != nil && v.StoredSummary.VotedFor[candidate] <= q.Record.Version().Term() // no stored vote, or one from an earlier term
	})
	if o = Decide(q); o.Winner != candidate || !o.doubt.needsTerm() {
		return o
	}
	o.Term = termFor(candidate, o.doubt.votes)
	silent := absentCandidates(o.doubt.votes)
	for _, node := range silent.Nodes() {
		if silent[node] >= o.Term {
			o.Winner, o.Settled, o.Awaits = "", false, append(o.Awaits, Wait{Primary: node, Doubt: LaterTimeline})
		}
	}
	return o
}
