package vote

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/election"
)

// decideAndFetch is decide, for a candidate that may have to fetch the WAL of outsiders. The candidate is then elected
// once more, with its vote after the fetch.
//
// Example: commits wait for ANY 1 (n2, x), where x is an outsider, and n1 is lost. x cannot vote, and may alone have
// confirmed the last commit. So n2 fetches the WAL of x. Only the promote action can do that: before it, n1 is not
// known to be gone, and x may receive more.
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
		err = errors.Join(err, v.Scores.SuspendAll(ctx, first.me.Node))
		return approval{}, reason.OutsiderUnfetched.Because(err, first.fetch.Subject())
	}
	second, err := v.decide(ctx, me, record, t, e)

	// The fetch proves only that the candidate has the outsiders' WAL of the first election's lineage.
	if err == nil && second.fetch.Needed() && !second.fetch.Lineage.Same(first.fetch.Lineage) {
		err = reason.VotesUnavailable.Because(errVotesChanged)
	}
	return second, err
}
