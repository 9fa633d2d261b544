package vote

import (
	"context"
	"errors"

	"pgsqlms/internal/election"
)

var errRecordChanged = errors.New("another promotion has begun meanwhile")

// VoteAfter returns the candidate's vote after a catch-up. With an error it returns the vote from before, because the
// callers decide the election before they look at the error.
func (r *CatchUpRunner) VoteAfter(ctx context.Context, before election.Vote, failed bool) (election.Vote, error) {
	own, err := r.Ballots.OwnVote(ctx, before.Node)

	// A failed catch-up may have left the WAL receiver running, so the vote could understate. The receiver is halted,
	// and the node votes again. That does not apply while WAL is unreplayed: the replay has to continue, and Approve
	// refuses the promotion.
	if err == nil && failed && !own.Vote.Unreplayed {
		if err = r.Receiver.Renew(ctx); err == nil {
			own, err = r.Ballots.OwnVote(ctx, before.Node)
		}
	}
	me := own.Vote

	// Example: while n2 fetches WAL, the promotion of n3 begins and raises the serial. The other votes that n2 has read
	// are from before that promotion, and say nothing of the commits of n3.
	if err == nil && me.Serial != before.Serial {
		err = errRecordChanged
	}
	if err != nil {
		return before, err
	}
	me.Replays = me.Replays || me.Unreplayed // another node with as much WAL need not wait for that
	return me, nil
}
