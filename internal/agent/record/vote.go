package record

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
)

// StoreVote stores that this node lets the candidates be promoted, and tells the others. Without candidates it stores the record
// only. The result is for the ballot.
func (rec *Keeper) StoreVote(ctx context.Context, record *election.Record, candidates ...string) (*election.Knowledge, error) {
	if !record.Synchronous() || rec.req.Node() == "" {
		if k := rec.Stored().Knowledge(false); record != nil && k.FollowsOutside {
			return &k, nil
		}
		return nil, nil
	}
	known, err := rec.Published(ctx)
	s, unstored := rec.storeOrWarn(ctx, func(s election.Stored) election.Stored { return s.AfterSeeing(*record).Voting(known, candidates...) })
	if unstored != nil {
		return nil, unstored
	}
	told := known[rec.req.Node()]
	k := s.Knowledge(told.Unbroken)
	if err == nil && k.String() != told.String() {
		ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
		defer cancel()
		err = rec.publish(ctx, k)
	}
	if err != nil { // the vote does not claim to be unbroken then, or tells the same by itself
		rec.log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
	return &k, nil
}

// ConsentToMove stores the vote that a switchover or a handover does not ask for. A primary that is stopped next votes by where
// its WAL ends, for whichever of the other nodes Pacemaker chooses in the end.
func (rec *Keeper) ConsentToMove(ctx context.Context) error {
	t, self := rec.req.Transition(), rec.req.Node()
	var candidates []string
	switch {
	case t.Kind == election.Switchover && t.Candidate != "":
		candidates = []string{t.Candidate}
	case t.Kind == election.Handover && t.OldPrimary == self:
		candidates = t.Voters
	}
	s := rec.Stored()
	if len(s.Voting(nil, candidates...).VotedFor) == len(s.VotedFor) || !s.Record.Synchronous() {
		return nil
	}
	record, err := rec.ReadBriefly(ctx)
	if err == nil {
		_, err = rec.StoreVote(ctx, record, candidates...)
	}
	return err
}
