package election

import "slices"

// ReplayWait says when an election waits for a node whose server is still replaying its WAL. A replaying node votes by
// what its files contain, but cannot be promoted yet.
type ReplayWait int

const (
	// WaitIfNeeded waits for a replaying node only if it may have commits that no other voter has.
	WaitIfNeeded ReplayWait = iota
	// WaitForPrimary also waits for the last primary, whatever the others hold.
	WaitForPrimary
	// WaitForNone elects among the nodes that are ready, unless the guard needs the vote of one that is not.
	WaitForNone
)

// Decide determines which node may be promoted. It handles a running primary, a foreign primary and nodes that still
// replay their WAL. decide has the rules of the election itself.
//
// Leaving out the vote of a replaying node gives an election in which that node is absent. If that election has a
// winner under the rules of synchronous replication, then WAL that only the replaying node has was never acknowledged.
// Example: n1 has crashed and will replay for minutes. Its files end at LSN 300, n2 votes LSN 200, and n3 LSN 100. The
// votes of n2 and n3 settle the rule, so n2 wins at once. Without the vote of n3 the election waits, because n3 may
// have confirmed a commit at LSN 300.
func Decide(q Question) Outcome {
	if running, found := q.runningPrimary(); found {
		return running
	}
	if nodes := q.followingForeignPrimary(); len(nodes) > 0 {
		return Outcome{ForeignFollowers: nodes}
	}
	q = q.withReadyCandidate()
	replaying, ending := q.replaying()
	if len(replaying) == 0 {
		return decide(q)
	}

	// WaitForNone tries the ready nodes first. If the guard lets none of them win, the replaying votes may still help.
	// Example: n3 is absent, and n2 has as much WAL as the files of n1. n2 wins, but only with the vote of n1.
	if q.Waiting == WaitForNone && !q.Candidate.Replays {
		if ready := decide(q.without(replaying)); ready.Winner != "" || !ready.guarded {
			return ready
		}
	}

	// Count all votes. A replay is worth waiting for if it can end, and its node has more WAL than the leader.
	outcome := decide(q)
	needed := slices.DeleteFunc(slices.Clone(ending), func(n string) bool { return !slices.Contains(outcome.Ahead, n) })
	if primary := q.lastPrimary(); q.Waiting == WaitForPrimary && containsName(ending, primary) {
		// The last primary is awaited, whatever the other nodes have.
		needed = []string{primary}
	} else if outcome.guarded && outcome.Winner == "" && !q.Candidate.Replays {
		// The ready nodes may prove that no commit in the additional WAL was acknowledged, as in the example.
		if ready := decide(q.without(replaying)); ready.Winner != "" {
			return ready
		}
	}
	if len(needed) > 0 {
		outcome.awaitReplay(needed)
	}
	return outcome
}

// withReadyCandidate returns q with a candidate that is not replaying, if any voter is ready. A replaying candidate
// cannot win, and as one of the other voters it can be left out.
func (q Question) withReadyCandidate() Question {
	i := slices.IndexFunc(q.Others, func(v Vote) bool { return !v.Replays })
	if !q.Candidate.Replays || i < 0 {
		return q
	}
	q.Others = slices.Clone(q.Others)
	q.Candidate, q.Others[i] = q.Others[i], q.Candidate
	return q
}

// replaying returns all voters that are still replaying, and the voters whose replay ends without a primary. Only the
// latter can be waited for. Example: n1 has just been rewound, and its source n2 is lost before n1 is consistent. n1
// needs WAL from a primary, so an election that waited for its replay would never end.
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

// without returns q without the votes of these nodes. The candidate's vote always stays.
func (q Question) without(nodes []string) Question {
	q.Others = slices.DeleteFunc(slices.Clone(q.Others), func(v Vote) bool { return slices.Contains(nodes, v.Node) })
	return q
}

// lastPrimary returns the record's primary, or the primary that Pacemaker names if there is no record.
func (q Question) lastPrimary() string {
	if q.Record != nil {
		return q.Record.Node
	}
	return q.OldPrimary
}

// awaitReplay leaves the election without a winner until one of the nodes has replayed its WAL.
func (o *Outcome) awaitReplay(nodes []string) {
	o.Winner, o.Settled, o.Replaying = "", false, nodes

	// Add no second wait if one names these nodes already.
	named := func(w Wait) bool { return subset(nodes, append([]string{w.Primary}, w.Of...)) }
	if !slices.ContainsFunc(o.Awaits, named) {
		o.Awaits = append(o.Awaits, Wait{Of: nodes, Short: 1})
	}
}
