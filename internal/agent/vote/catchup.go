package vote

import (
	"context"

	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/election"
)

// catchUpFor has the candidate catch up if it should, and returns the question with its vote after that. A candidate that wins at once
// costs no query. failure is why it has not caught up; the election may have a winner all the same.
func (v *Voter) catchUpFor(ctx context.Context, q election.Question) (_ election.Question, failure, err error) {
	if election.Decide(q).Winner == q.Candidate.Node && !q.Candidate.Unreplayed {
		return q, nil, nil
	}
	t, unread := v.Nodes.Read(ctx)
	if unread != nil {
		v.Log.Warnf("the election goes by what was read last: %v", unread)
	}
	q.Setup = peers.Ranked(q.Setup, t)
	tried, failure := v.CatchUp.Before(ctx, q)
	if tried {
		q.Candidate, err = v.CatchUp.VoteAfter(ctx, q.Candidate, failure != nil)
	}
	if err != nil || q.CatchUp().Node == "" || election.Decide(q).Winner != "" {
		return q, failure, err
	}
	rest := q.WithoutSources()
	setup, unread := v.Setup(ctx, q.Record, append([]election.Vote{rest.Candidate}, rest.Others...))
	rest.Setup.Nodes, rest.Setup.WithoutData = setup.Nodes, setup.WithoutData
	if unread == nil && election.Decide(rest).Winner != "" {
		return rest, failure, nil
	}
	return q, failure, nil
}
