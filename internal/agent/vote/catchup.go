package vote

import (
	"context"

	"pgsqlms/internal/agent/nodes"
	"pgsqlms/internal/election"
)

// catchUpFor has the candidate catch up if it should, and returns the question with its vote after that. A candidate that wins at once
// costs no query. failure is why it has not caught up; the election may have a winner all the same.
func (v *Voter) catchUpFor(ctx context.Context, q election.Question) (_ election.Question, failure, err error) {
	if election.Decide(q).Winner == q.Candidate.Node && !q.Candidate.Unreplayed {
		return q, nil, nil
	}
	t, err := v.nodes.Read(ctx)
	if err != nil {
		v.log.Warnf("the election goes by what was read last: %v", err)
	}
	q.Setup = nodes.Ranked(q.Setup, t)
	tried, failure := v.catchUp.Before(ctx, q)
	if !tried {
		return q, nil, nil
	}
	me, _, err := v.ballots.OwnVote(ctx, q.Candidate.Node)
	if err == nil && me.Serial != q.Candidate.Serial {
		err = errVotesChanged
	}
	me.Replays = me.Replays || me.Unreplayed // another node with as much WAL need not wait for that
	q.Candidate = me
	return q, failure, err
}
