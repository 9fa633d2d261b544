package vote

import (
	"context"
	"errors"

	"pgsqlms/internal/election"
)

var errRecordChanged = errors.New("another promotion has begun meanwhile")

// VoteAfter returns the candidate's new vote, or with an error the one before. A failed catch-up may have left the WAL receiver
// running, and no vote wins like that.
func (r *CatchUpRunner) VoteAfter(ctx context.Context, before election.Vote, failed bool) (election.Vote, error) {
	own, err := r.Ballots.OwnVote(ctx, before.Node)
	if err == nil && failed && !own.Vote.Unreplayed {
		if err = r.Receiver.Renew(ctx); err == nil {
			own, err = r.Ballots.OwnVote(ctx, before.Node)
		}
	}
	me := own.Vote
	if err == nil && me.Serial != before.Serial {
		err = errRecordChanged
	}
	if err != nil {
		return before, err
	}
	me.Replays = me.Replays || me.Unreplayed // another node with as much WAL need not wait for that
	return me, nil
}
