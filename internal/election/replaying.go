package election

import "slices"

// A node whose server still replays its WAL votes, as its files tell what it holds, but cannot be
// promoted yet. Waiting says when an election waits for it.
type Waiting int

const (
	// WaitIfNeeded waits for a node that replays only where it may hold commits which no other voter has.
	WaitIfNeeded Waiting = iota
	// WaitForPrimary also waits for the last primary, whatever the others hold.
	WaitForPrimary
	// WaitForNone elects among the nodes that are ready.
	WaitForNone
)

// Decide is who may be promoted: see decide for the rules. Without the vote of a node that replays, the
// election is one in which that node is silent. If that has a winner by the rules of synchronous
// replication, what only the replaying node holds was never acknowledged.
func Decide(q Question) Outcome {
	if o, found := q.reigning(); found {
		return o
	}
	if nodes := q.followingOutside(); len(nodes) > 0 {
		return Outcome{Outside: nodes}
	}
	q = q.askedByReady()
	late := q.replaying()
	if len(late) == 0 {
		return decide(q)
	}
	if q.Waiting == WaitForNone && !q.Candidate.Replays {
		return decide(q.without(late))
	}
	o := decide(q)
	needed := slices.DeleteFunc(slices.Clone(late), func(n string) bool { return !slices.Contains(o.Ahead, n) })
	if primary := q.lastPrimary(); q.Waiting == WaitForPrimary && containsName(late, primary) {
		needed = []string{primary}
	} else if o.guarded && o.Winner == "" && !q.Candidate.Replays {
		if ready := decide(q.without(late)); ready.Winner != "" {
			return ready
		}
	}
	if len(needed) > 0 {
		o.awaitReplay(needed)
	}
	return o
}

// askedByReady has a node for its candidate that does not replay, if one votes.
func (q Question) askedByReady() Question {
	i := slices.IndexFunc(q.Others, func(v Vote) bool { return !v.Replays })
	if !q.Candidate.Replays || i < 0 {
		return q
	}
	q.Others = slices.Clone(q.Others)
	q.Candidate, q.Others[i] = q.Others[i], q.Candidate
	return q
}

// replaying are the voters that replay.
func (q Question) replaying() (nodes []string) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		if v.Replays {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

func (q Question) without(nodes []string) Question {
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), func(v Vote) bool { return slices.Contains(nodes, v.Node) })
	return q
}

func (q Question) lastPrimary() string {
	if q.Record != nil {
		return q.Record.Node
	}
	return q.OldPrimary
}

// awaitReplay leaves the election without a winner until one of the nodes has replayed its WAL.
func (o *Outcome) awaitReplay(nodes []string) {
	o.Winner, o.Settled, o.Replaying = "", false, nodes
	named := func(w Wait) bool { return subset(nodes, append([]string{w.Primary}, w.Of...)) }
	if !slices.ContainsFunc(o.Awaits, named) {
		o.Awaits = append(o.Awaits, Wait{Of: nodes, Short: 1})
	}
}
