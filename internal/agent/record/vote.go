package record

import (
	"context"
	"maps"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
)

// StoredVote is the result of StoreVote.
type StoredVote struct {
	StoredSummary *election.StoredSummary           // what this node has stored, for its ballot
	Known         map[string]election.StoredSummary // what the nodes had published; nil if the record needs no stored votes, or a query has failed
}

// StoreVote stores and publishes that this node agrees to the promotion of the candidates. Without candidates it stores only the
// record.
func (rk *Keeper) StoreVote(ctx context.Context, record *election.Record, candidates ...string) (StoredVote, error) {
	if record == nil && len(candidates) > 0 {
		rk.markRecordCurrent(ctx)
	}
	if !record.Synchronous() || rk.Req.Node() == "" {
		if k := rk.Stored().StoredSummary(false); record != nil && k.FollowsForeignPrimary {
			return StoredVote{StoredSummary: &k}, nil
		}
		return StoredVote{}, nil
	}
	known, err := rk.Published(ctx)
	s, storeErr := rk.storeOrWarn(ctx, func(s election.Stored) election.Stored {
		return s.AfterSeeingAs(rk.Req.Node(), *record).Voting(known, candidates...)
	})
	if storeErr != nil {
		return StoredVote{}, storeErr
	}
	published := known[rk.Req.Node()]
	k := s.StoredSummary(published.RecordIsCurrent)
	switch {
	case err != nil: // the vote then does not claim to be unbroken
		rk.Log.Infof("what the nodes have stored is not known: %v", err)
		known = nil
	case k.String() != published.String():
		rk.publishWithVote(ctx, k)
	}
	return StoredVote{StoredSummary: &k, Known: known}, nil
}

// publishWithVote publishes what this node has stored. An error is only logged, because the vote counts without it.
func (rk *Keeper) publishWithVote(ctx context.Context, k election.StoredSummary) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := rk.publish(ctx, k); err != nil {
		rk.Log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
}

// markRecordCurrent makes a voter in a new cluster's first election unbroken: there has been no record that it could have missed. Otherwise
// the first primary could not be replaced until a monitor has had it confirm the record, since it might have gone on alone.
func (rk *Keeper) markRecordCurrent(ctx context.Context) {
	if s := rk.Stored(); rk.Conf.MayPrefer() && s.LastSerial == 0 && rk.Req.Node() != "" {
		rk.publishWithVote(ctx, s.StoredSummary(true))
	}
}

// ConsentToMove stores a vote in a switchover or a handover, which hold no election. A primary that is about to be stopped votes
// with the end of its WAL, for whichever running node Pacemaker finally chooses.
func (rk *Keeper) ConsentToMove(ctx context.Context) error {
	ctx, cancel := timing.ForSlowStep(ctx, timing.DemotionShare)
	defer cancel()
	t, self := rk.Req.Transition(), rk.Req.Node()
	var candidates []string
	switch {
	case t.Kind == election.Switchover && t.Candidate != "":
		candidates = []string{t.Candidate}
	case t.Kind == election.Handover && t.OldPrimary == self:
		candidates = action.Lists(rk.Req.Notify).Candidates()
	}
	return rk.ConsentTo(ctx, candidates)
}

// ConsentTo stores a vote for each of the candidates, unless the stored votes say the same already. For example, n1 has voted for
// n2 and n3, and the next transition stops n3. Then n1 votes for n2 again, in a later term than it has allowed n3.
func (rk *Keeper) ConsentTo(ctx context.Context, candidates []string) error {
	s := rk.Stored()
	if maps.Equal(s.Voting(nil, candidates...).VotedFor, s.VotedFor) || !s.Record.Synchronous() {
		return nil
	}
	record, err := rk.ReconcileBriefly(ctx)
	if err == nil {
		_, err = rk.StoreVote(ctx, record, candidates...)
	}
	return err
}
