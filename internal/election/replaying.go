package election

import "slices"

// ReplayWait says when an election waits for a node whose server is still replaying its WAL. Such a node votes by what its files
// contain, but cannot be promoted yet.
type ReplayWait int

const (
	// WaitIfNeeded waits for a replaying node only if it may have commits that no other voter has.
	WaitIfNeeded ReplayWait = iota
	// WaitForPrimary also waits for the last primary, whatever the others hold.
	WaitForPrimary
	// WaitForNone elects among the nodes that are ready, unless the guard needs the vote of one that is not.
	WaitForNone
)

// Decide determines which node may be promoted; see decide for the rules.
//
// Leaving out the vote of a replaying node gives an election in which that node is absent. If that election has a winner
// under the rules of synchronous replication, then WAL that only the replaying node has was never acknowledged.
func Decide(q Question) Outcome {
	if o, found := q.runningPrimary(); found {
		return o
	}
	if nodes := q.followingForeignPrimary(); len(nodes) > 0 {
		return Outcome{ForeignFollowers: nodes}
	}
	q = q.withReadyCandidate()
	late, ending := q.replaying()
	if len(late) == 0 {
		return decide(q)
	}
	if q.Waiting == WaitForNone && !q.Candidate.Replays {
		if ready := decide(q.without(late)); ready.Winner != "" || !ready.guarded {
			return ready
		}
	}
	o := decide(q)
	needed := slices.DeleteFunc(slices.Clone(ending), func(n string) bool { return !slices.Contains(o.Ahead, n) })
	if primary := q.lastPrimary(); q.Waiting == WaitForPrimary && containsName(ending, primary) {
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

// withReadyCandidate returns q with a candidate that is not replaying, if any such node has voted.
func (q Question) withReadyCandidate() Question {
	i := slices.IndexFunc(q.Others, func(v Vote) bool { return !v.Replays })
	if !q.Candidate.Replays || i < 0 {
		return q
	}
	q.Others = slices.Clone(q.Others)
	q.Candidate, q.Others[i] = q.Others[i], q.Candidate
	return q
}

// replaying returns the voters that are still replaying, and those of them whose replay ends without a primary. Only that can be
// waited for.
func (q Question) replaying() (all, ending []string) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		if v.Replays {
			all = append(all, v.Node)
		}
		if v.Replays && !v.Inconsistent {
			ending = append(ending, v.Node)
		}
	}
	return all, ending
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
