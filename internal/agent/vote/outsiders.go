package vote

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/election"
)

// decideAndFetch is decide, for a candidate that may have to fetch the WAL of outsiders. It is then elected once more, with its
// vote after that.
func (v *Voter) decideAndFetch(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) (approval, error) {
	first, err := v.decide(ctx, me, record, t, e)
	if err != nil || !first.fetch.Needed() {
		return first, err
	}
	me, err = v.Outsiders.Fetch(ctx, first.fetch, first.me, func() (election.Vote, error) {
		if err := v.CatchUp.Run(ctx, CatchUpJob{}); err != nil {
			return election.Vote{}, err
		}
		after, err := v.awaitOwnVote(ctx, first.me.Node)
		return after.Vote, err
	})
	if err != nil {
		v.Status.ShowText(ctx, election.StatusWaits.Text(first.fetch.Subject()+": "+err.Error()))
		return approval{}, reason.OutsiderUnfetched.Because(errors.Join(err, v.Scores.SuspendAll(ctx, first.me.Node)), first.fetch.Subject())
	}
	second, err := v.decide(ctx, me, record, t, e)
	if err == nil && second.fetch.Needed() && !second.fetch.Lineage.Same(first.fetch.Lineage) {
		err = reason.VotesUnavailable.Because(errVotesChanged)
	}
	return second, err
}
