package election

import (
	"cmp"
	"fmt"
	"slices"

	"pgsqlms/internal/pg/wal"
)

// A node that is to be promoted may lack WAL that another running node has. It can fetch that WAL, and vote again. This
// catch-up is only a step before an election: whoever is promoted has won by the WAL on its own disk.
//
// Example: n3 is not allowed to be the primary, and it alone has confirmed the last commits of n1. n1 is lost. n2 lacks
// the commits and n3 cannot win, so without a catch-up the election would wait until n1 returns.

// littleWAL is how many bytes a candidate can fetch and replay in less time than the promotion of another node takes.
const littleWAL = 64 << 20

// CatchUp says from where a node is to fetch WAL, in order to win the election.
type CatchUp struct {
	Node string // empty if there is nothing to fetch
	From Vote

	// Optional means that From may be promoted as it is, and Node only has a higher priority, or is being promoted
	// already.
	Optional bool
}

func (c CatchUp) String() string {
	why := "has more WAL and may not be the primary"
	if c.Optional {
		why = "has more WAL"
	}
	return StatusWaits.Text(fmt.Sprintf("%s to fetch WAL from %s, which %s: up to %s",
		nameText(c.Node), nameText(c.From.Node), why, positionText(c.From.Position)))
}

// mayBePrimary reports whether the administrator allows the promotion of a node.
func (s Setup) mayBePrimary(node string) bool { return !containsName(s.NeverPrimary, node) }

// CatchUp returns what the candidate should fetch. The candidate fetches only if it would win afterwards, and only if
// the node with the most WAL may not be the primary, or has a lower priority.
//
// A candidate whose promotion has begun also fetches a little WAL from any node, because a failed promotion costs a
// restart. The notification before the promotion lets the candidate step aside, but on a slow machine the votes come
// too late for that.
func (q Question) CatchUp() CatchUp {
	c, _ := q.catchUp()
	return c
}

// catchUp is CatchUp, and returns the outcome that the election would have afterwards.
func (q Question) catchUp() (CatchUp, Outcome) {
	node, outcome := q.Candidate.Node, Decide(q)
	fetch := CatchUp{Node: node, From: outcome.furthest, Optional: outcome.furthest.Node == outcome.Leader}
	diverged := slices.ContainsFunc(outcome.Diverged, func(f Fork) bool { return f.Node == node })
	switch {
	case fetch.From.Node == "" || fetch.From.Node == node || fetch.From.Position == q.Candidate.Position:
		// No running node has more WAL than the candidate.
		return CatchUp{}, outcome
	case diverged || slices.Contains(outcome.Doubted, node):
		// A diverged node cannot append the lineage's WAL to its own.
		//
		// A doubted node could, and its vote would then count as if it had lost nothing. Example: the machine of n1 is
		// reset to a snapshot from before its promotion. n2 alone has confirmed the last commit, and is absent. If n1
		// fetched the WAL of n3, its vote as the primary would settle the rule, and n1 would win without that commit.
		return CatchUp{}, outcome
	case fetch.Optional && !q.prefersCandidateTo(fetch.From):
		// The node with the most WAL is promoted instead.
		return CatchUp{}, outcome
	}

	// Repeat the election as if the candidate had fetched the WAL. A catch-up does not help while a vote is missing.
	q.Candidate.Position, q.Candidate.History = fetch.From.Position, fetch.From.History
	if after := Decide(q); after.Winner == node {
		return fetch, after
	}
	return CatchUp{}, outcome
}

// prefersCandidateTo reports whether the candidate should be promoted although another node could be, and has more WAL.
func (q Question) prefersCandidateTo(other Vote) bool {
	own := q.Candidate.Position
	lacksLittle := other.Position.Timeline == own.Timeline && other.Position.LSN < own.LSN+littleWAL
	hasPriority := q.Setup.Priority[q.Candidate.Node] > q.Setup.Priority[other.Node]
	fetchIsQuicker := q.Begun && lacksLittle
	return hasPriority || fetchIsQuicker
}

// furthest returns the vote of the running node with the most WAL of the lineage. The leader wins a tie, because
// nothing has to be fetched then.
func (c *tally) furthest(leader *voter) Vote {
	best := leader
	for i := range c.voters {
		v := &c.voters[i]
		if !v.serves() {
			continue
		}
		if best == nil {
			best = v
			continue
		}
		// A closed standby loses a tie, because it cannot send WAL. If n3 is closed and n4 has the same WAL, n2 fetches
		// from n4.
		winsTie := v.shared == best.shared && best != leader && best.Closed
		if c.line.ahead(v.shared, best.shared) || winsTie {
			best = v
		}
	}
	if best == nil {
		return Vote{}
	}
	return best.Vote
}

// PositionAfterCatchUp returns where the leader's WAL will end when it has fetched what a running node has beyond it.
// The trial of an outsider's WAL begins there: the outsider may lack earlier WAL that only another standby has.
func (o Outcome) PositionAfterCatchUp() wal.Position {
	if o.furthest.Node == "" || o.furthest.Closed {
		return o.Position
	}
	return o.furthest.Position
}

// serves reports whether the voter runs, and has only WAL of the lineage.
func (v voter) serves() bool { return !v.diverged && !v.Offline && !v.Replays }

// ranked returns the nomination of the node with the highest priority that wins, at once or after a catch-up. plain is
// the outcome of Decide for q. Among nodes of equal priority, the leader of plain comes first. The result is false if
// priorities and bans change nothing, or if no node wins.
func (q Question) ranked(plain Outcome) (Nomination, bool) {
	priority := q.Setup.Priority
	allNodesEqual := len(q.Setup.NeverPrimary) == 0 && len(priority) == 0

	// A priority is no reason to move the role. After a restart of the whole cluster n1 is promoted again if it wins,
	// even if n2 has a higher priority.
	lastPrimaryWins := plain.Winner != "" && sameName(plain.Winner, q.lastPrimary())
	if allNodesEqual || plain.AlreadyPrimary || lastPrimaryWins {
		return Nomination{}, false
	}
	votes := append([]Vote{q.Candidate}, q.Others...)
	slices.SortStableFunc(votes, func(a, b Vote) int {
		leaderFirst := rank(a.Node != plain.Leader) - rank(b.Node != plain.Leader)
		return cmp.Or(cmp.Compare(priority[b.Node], priority[a.Node]), leaderFirst)
	})
	for i, v := range votes {
		q.Candidate, q.Others = v, slices.Delete(slices.Clone(votes), i, i+1)
		fetch, outcome := q.catchUp()

		// A catch-up from a closed standby fails, so the node must win without it. Otherwise each monitor would
		// nominate n2, and each promotion of n2 would fail to fetch from the closed n3.
		if fetch.From.Closed {
			fetch, outcome = CatchUp{}, Decide(q.WithoutSources())
		}
		switch {
		case fetch.Node != "":
			return Nomination{Node: v.Node, CatchUp: fetch, Outcome: outcome, Reason: fetch.String()}, true
		case outcome.Winner == v.Node:
			return Nomination{Node: v.Node, Outcome: outcome, Reason: outcome.String()}, true
		}
	}
	return Nomination{}, false
}

// WithoutSources returns q without the votes of the nodes that have more WAL than the leader, and may not be the
// primary. These nodes then count as absent. If there is a winner all the same, no commit in their additional WAL was
// acknowledged, and a failed catch-up need not be repeated.
//
// Example: commits wait for ANY 1 (n2). n1 is lost, and n2 fails to fetch from n3. n2 wins without the vote of n3.
func (q Question) WithoutSources() Question {
	rest := q.without(slices.DeleteFunc(Decide(q).Ahead, q.Setup.mayBePrimary))
	guarded := q.Guard && q.Record.Synchronous()

	// No vote is left out if the last primary is among the remaining voters. It wrote the WAL that it now lacks, so its
	// own WAL is damaged, and its vote proves nothing. Example: the last monitor finds n1 at LSN 90. Then n3, which is
	// not allowed to be the primary, confirms a commit at LSN 200. n1 crashes, and can read its WAL only up to LSN 100.
	// Without the vote of n3, n1 would win by its own vote and lose the commit.
	voters := append(NodesOf(rest.Others), q.Candidate.Node)
	lastPrimaryVotes := q.Record != nil && containsName(voters, q.Record.Node)
	if guarded && lastPrimaryVotes {
		return q
	}
	return rest
}
