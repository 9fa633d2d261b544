package ballot

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

// ErrReplaying means that the instance has not reached the end of its local WAL, and so cannot say how much it has.
var ErrReplaying = errors.New("PostgreSQL still replays the WAL it found at its start")

// Own is this node's vote, with what was read for it.
type Own struct {
	Vote   election.Vote
	Record *election.Record                  // that the vote refers to
	Known  map[string]election.StoredSummary // see record.StoredVote
}

// OwnVote returns this node's vote. It is stored on the disk, but not published.
func (b *Box) OwnVote(ctx context.Context, self string) (Own, error) {
	var stored record.StoredVote
	var r *election.Record
	var recordErr error
	var s datadir.WALPosition
	err := parallel.Both(
		func() {
			wait, cancel := timing.ForQuery(ctx)
			defer cancel()
			if r, recordErr = b.Records.Reconcile(wait); recordErr == nil {
				stored, recordErr = b.Records.StoreVote(ctx, r, b.candidates()...)
			}
		},
		func() (err error) { s, err = b.Server.WALPosition(ctx); return err })
	var v election.Vote
	switch {
	case recordErr != nil:
		return Own{}, recordErr
	case query.IsStartingUp(err), s.Closed == datadir.Inconsistent:
		v, err = b.replayingVote(ctx, self, r, s.Closed == datadir.Inconsistent)
	case err != nil:
		return Own{}, fmt.Errorf("the instance in %s: %w", b.Conf.DataDir, err)
	case !s.EndKnown():
		return Own{}, fmt.Errorf("%w: it has replayed it up to %s", ErrReplaying, action.FormatPosition(s.Replayed))
	default:
		v, err = b.voteOf(self, s)
	}
	v.StoredSummary = stored.StoredSummary
	return Own{Vote: v.Under(r, b.Records.FlushedLSN(), b.Conf.SyncGuard), Record: r, Known: stored.Known}, err
}

// candidates returns the candidate of the promotion that this action prepares or carries out. An unprompted vote has none.
func (b *Box) candidates() []string {
	if b.Req.Action == metadata.Promote || b.Req.Action == metadata.Notify {
		return b.Req.Notify.Promote
	}
	return nil
}

// voteOf returns the vote for a WAL position, with the history of its timeline.
func (b *Box) voteOf(self string, s datadir.WALPosition) (election.Vote, error) {
	history, err := b.Server.History(s.End.Timeline)
	if err != nil {
		return election.Vote{}, err
	}
	return election.Vote{
		Node: self, System: s.System, Position: s.End, History: history, Known: s.Known, IsPrimary: s.Primary, Unreplayed: s.Unreplayed,
		Closed: s.Closed == datadir.LacksSnapshot,
	}, nil
}

// replayingVote returns the vote of a node that cannot be promoted yet, from its WAL files. If they cannot be read
// in time, or the election does not need the exact end, the vote names the end of the last file. This node then counts as one
// that may have more WAL than the others, and never wins by that.
func (b *Box) replayingVote(ctx context.Context, self string, record *election.Record, inconsistent bool) (election.Vote, error) {
	spare := b.Conf.SyncGuard && record.SettledBy(action.Without(b.Req.Transition().Voters, self))
	end, err := b.Server.Replay.WALEnd(ctx, spare && !inconsistent)
	if err != nil {
		return election.Vote{}, err
	}
	history, err := b.Server.History(end.Timeline)
	return election.Vote{
		Node: self, System: b.Records.Stored().System, Position: end, History: history, Replays: true, Inconsistent: inconsistent,
	}, err
}
