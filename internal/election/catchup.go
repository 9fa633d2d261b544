package election

import (
	"cmp"
	"fmt"
	"slices"

	"pgsqlms/internal/wal"
)

// A node that is to be promoted may lack WAL that another running node has. It can fetch that, and vote again. This is only a step
// before an election: whoever is promoted has won by the WAL on its own disk.

// littleWAL is how many bytes are fetched and replayed sooner than another node is promoted.
const littleWAL = 64 << 20

// CatchUp says from where a node is to fetch WAL, in order to win the election.
type CatchUp struct {
	Node string // empty if there is nothing to fetch
	From Vote

	// Optional means that From may be promoted as it is, and Node only has a higher priority, or is being promoted already.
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

// CatchUp returns what the candidate should fetch. It should if it would win then, and the node with the most WAL may not be the
// primary, or has a lower priority. A candidate whose promotion has begun also fetches a little WAL from any node, because a failed promotion
// costs a restart. The notification lets it step aside before, but on a slow machine the votes come too late for that.
func (q Question) CatchUp() CatchUp {
	c, _ := q.catchUp()
	return c
}

// catchUp is CatchUp, and returns the outcome that the election would have afterwards.
func (q Question) catchUp() (CatchUp, Outcome) {
	node, o := q.Candidate.Node, Decide(q)
	c := CatchUp{Node: node, From: o.furthest, Optional: o.furthest.Node == o.Leader}
	forked := slices.ContainsFunc(o.Diverged, func(f Fork) bool { return f.Node == node })
	switch {
	case c.From.Node == "" || c.From.Node == node || c.From.Position == q.Candidate.Position:
		return CatchUp{}, o
	case forked || slices.Contains(o.Doubted, node): // the last primary with older data would then count as if it had lost nothing
		return CatchUp{}, o
	case c.Optional && !q.prefersCandidateTo(c.From):
		return CatchUp{}, o
	}
	q.Candidate.Position, q.Candidate.History = c.From.Position, c.From.History
	if after := Decide(q); after.Winner == node {
		return c, after
	}
	return CatchUp{}, o
}

// prefersCandidateTo reports whether the candidate should be promoted although another node could be, and has more WAL.
func (q Question) prefersCandidateTo(other Vote) bool {
	own := q.Candidate.Position
	lacksLittle := other.Position.Timeline == own.Timeline && other.Position.LSN < own.LSN+littleWAL
	return q.Setup.Priority[q.Candidate.Node] > q.Setup.Priority[other.Node] || q.Begun && lacksLittle
}

// furthest returns the vote of the node that can send the most WAL of the lineage. The leader wins a tie, and a closed standby loses it.
func (c *tally) furthest(leader *voter) Vote {
	best := leader
	for i := range c.voters {
		v := &c.voters[i]
		if v.serves() && (best == nil || c.line.ahead(v.held, best.held) || v.held == best.held && best != leader && best.Closed) {
			best = v
		}
	}
	if best == nil {
		return Vote{}
	}
	return best.Vote
}

// PositionAfterCatchUp returns where the leader's WAL will end when it has fetched what a running node has beyond it.
func (o Outcome) PositionAfterCatchUp() wal.Position {
	if o.furthest.Node == "" || o.furthest.Closed {
		return o.Position
	}
	return o.furthest.Position
}

// serves reports whether the voter runs, and has only WAL of the lineage.
func (v voter) serves() bool { return !v.forked && !v.Offline && !v.Replays }

// ranked returns the nomination of the node with the highest priority that wins, at once or after a catch-up. plain is the outcome of
// q. Among equals its leader comes first. The last primary stays if it wins: a priority is no reason to move the role.
//
// A catch-up from a closed standby fails, so the node must win without it. Otherwise each monitor would begin a futile promotion.
func (q Question) ranked(plain Outcome) (Nomination, bool) {
	s := q.Setup
	if len(s.NeverPrimary) == 0 && len(s.Priority) == 0 || plain.AlreadyPrimary || plain.Winner != "" && sameName(plain.Winner, q.lastPrimary()) {
		return Nomination{}, false
	}
	votes := append([]Vote{q.Candidate}, q.Others...)
	slices.SortStableFunc(votes, func(a, b Vote) int {
		return cmp.Or(cmp.Compare(s.Priority[b.Node], s.Priority[a.Node]), rank(a.Node != plain.Leader)-rank(b.Node != plain.Leader))
	})
	for i, v := range votes {
		q.Candidate, q.Others = v, slices.Delete(slices.Clone(votes), i, i+1)
		c, o := q.catchUp()
		if c.From.Closed {
			c, o = CatchUp{}, Decide(q.WithoutSources())
		}
		switch {
		case c.Node != "":
			return Nomination{Node: v.Node, CatchUp: c, Outcome: o, Reason: c.String()}, true
		case o.Winner == v.Node:
			return Nomination{Node: v.Node, Outcome: o, Reason: o.String()}, true
		}
	}
	return Nomination{}, false
}

// WithoutSources returns q without the votes of the nodes that have more WAL than the leader, and may not be the primary. They then count
// as absent. If there is a winner all the same, no commit was acknowledged for that WAL, and a failed catch-up need not be repeated.
//
// They stay if the last primary is among the rest. It has written that WAL, so its own is damaged, and its vote proves nothing.
func (q Question) WithoutSources() Question {
	rest := q.without(slices.DeleteFunc(Decide(q).Ahead, q.Setup.mayBePrimary))
	if q.Record != nil && q.Guard && q.Record.Synchronous() && containsName(append(NodesOf(rest.Others), q.Candidate.Node), q.Record.Node) {
		return q
	}
	return rest
}
