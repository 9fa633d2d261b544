package vote

import (
	"context"

	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/election"
)

// catchUpFor has the candidate catch up if it should, and returns the question with the candidate's vote after that.
// failure says why the candidate has not caught up; the election may have a winner all the same. err means that the
// candidate could not vote again.
//
// Example: n1 is lost. n3 alone has confirmed the last commit, and is banned from the promoted role. No node could win
// unless n2 fetched the WAL of n3.
func (v *Voter) catchUpFor(ctx context.Context, q election.Question) (_ election.Question, failure, err error) {
	// A candidate that wins at once costs no query.
	if election.Decide(q).Winner == q.Candidate.Node && !q.Candidate.Unreplayed {
		return q, nil, nil
	}
	described, unread := v.Nodes.Read(ctx)
	if unread != nil {
		v.Log.Warnf("the election goes by what was read last: %v", unread)
	}
	q.Setup = peers.Ranked(q.Setup, described)
	tried, failure := v.CatchUp.Before(ctx, q)
	if tried {
		q.Candidate, err = v.CatchUp.VoteAfter(ctx, q.Candidate, failure != nil)
	}
	if err != nil || q.CatchUp().Node == "" || election.Decide(q).Winner != "" {
		return q, failure, err
	}

	// The candidate is still behind, and no node wins. The votes may be enough without the node that has more WAL.
	// Example: commits wait for ANY 1 (n2). n3 is ahead but banned from the promoted role, and n2 fails to fetch its
	// WAL. n2 has every acknowledged commit, so it wins without n3.
	//
	// With fewer votes the election may need to know the cluster's nodes, so the setup is read again.
	rest := q.WithoutSources()
	setup, unread := v.Setup(ctx, q.Record, append([]election.Vote{rest.Candidate}, rest.Others...))
	rest.Setup.Nodes, rest.Setup.WithoutData = setup.Nodes, setup.WithoutData
	if unread == nil && election.Decide(rest).Winner != "" {
		return rest, failure, nil
	}
	return q, failure, nil
}
