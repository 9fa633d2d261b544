package record

import (
	"context"
	"maps"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/runner"
)

// StoredVote is the result of StoreVote.
type StoredVote struct {
	// StoredSummary is what this node has stored, for its ballot.
	StoredSummary *election.StoredSummary

	// Known is what the nodes had published. It is nil if the record needs no stored votes, or a query has failed.
	Known map[string]election.StoredSummary
}

// StoreVote stores and publishes that this node agrees to the promotion of the candidates. Without candidates it stores
// only the record.
func (rc *Recorder) StoreVote(ctx context.Context, record *election.Record, candidates ...string) (StoredVote, error) {
	if record == nil && len(candidates) > 0 {
		rc.markRecordCurrent(ctx)
	}

	// With asynchronous replication no vote is stored. The ballot only has to tell of a foreign primary.
	if !record.Synchronous() || rc.Req.Node() == "" {
		if summary := rc.Stored().StoredSummary(false); record != nil && summary.FollowsForeignPrimary {
			return StoredVote{StoredSummary: &summary}, nil
		}
		return StoredVote{}, nil
	}
	known, err := rc.Published(ctx)
	stored, storeErr := rc.storeOrWarn(ctx, func(stored election.Stored) election.Stored {
		return stored.AfterSeeingAs(rc.Req.Node(), *record).Voting(known, candidates...)
	})

	// With a managed list and sync_guard, no vote is given that the disk has not stored. Example: n3 votes for n2,
	// which is promoted. All nodes lose power, and the CIB loses the record of that promotion. Only the stored vote
	// tells the election of n1 and n3 that n2 may have been the primary.
	if storeErr != nil {
		return StoredVote{}, storeErr
	}
	published := known[rc.Req.Node()]
	summary := stored.StoredSummary(published.RecordIsCurrent)
	switch {
	case err != nil:
		// A part of the attributes must not pass for all of them. Example: the attribute of n3 is not read, although
		// n3 has stored a later record, or a vote for another node. The candidate would be promoted past n3.
		rc.Log.Infof("what the nodes have stored is not known: %v", err)
		known = nil
	case summary.String() != published.String():
		rc.publishWithVote(ctx, summary)
	}
	return StoredVote{StoredSummary: &summary, Known: known}, nil
}

// publishWithVote publishes what this node has stored. An error is only logged, because the vote counts without it.
func (rc *Recorder) publishWithVote(ctx context.Context, summary election.StoredSummary) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := rc.publish(ctx, summary); err != nil {
		rc.Log.Infof("the other nodes are not told what this one has stored: %v", err)
	}
}

// markRecordCurrent lets the record of a voter in a new cluster's first election count as current: there has been no
// record that the voter could have missed. Example, with sync=prefer: n1 is the first primary, and is lost before a
// monitor of n2 or n3 has checked the record with n1. The election would otherwise wait for n1, which might have
// continued alone.
//
// A node that has seen any serial is left out: its record was deleted, and it may have missed a promotion before.
func (rc *Recorder) markRecordCurrent(ctx context.Context) {
	if s := rc.Stored(); rc.Conf.MayPrefer() && s.LastSerial == 0 && rc.Req.Node() != "" {
		ctx, cancel := runner.WithTimeout(ctx, timing.AttrdTimeout/2) // the vote follows, and the promotion waits
		defer cancel()
		rc.publishWithVote(ctx, s.StoredSummary(true))
	}
}

// ConsentToMove stores a vote in a switchover or a handover, which hold no election. A primary that is about to be
// stopped votes with the end of its WAL, for whichever running node Pacemaker finally chooses.
//
// It does not vote for a node that is only to be started. Example: n1 hands over while n3 is to be started, and that
// start fails. A stored vote for n3 could make a later election wait for n3.
func (rc *Recorder) ConsentToMove(ctx context.Context) error {
	ctx, cancel := timing.ForSlowStep(ctx, timing.DemotionShare)
	defer cancel()
	transition, self := rc.Req.Transition(), rc.Req.Node()
	var candidates []string
	switch {
	case transition.Kind == election.Switchover && transition.Candidate != "":
		candidates = []string{transition.Candidate}
	case transition.Kind == election.Handover && transition.OldPrimary == self:
		candidates = action.Lists(rc.Req.Notify).Candidates()
	}
	return rc.ConsentTo(ctx, candidates)
}

// ConsentTo stores a vote for each of the candidates, unless the stored votes say the same already.
//
// The terms are compared, too. Example: n1 has voted for n2 and n3, and the next transition stops n3. Then n1 votes for
// n2 again, in a later term than it has allowed n3. Otherwise the shutdown LSN of n1 would not count for n2, because n3
// may have begun the same term.
func (rc *Recorder) ConsentTo(ctx context.Context, candidates []string) error {
	stored := rc.Stored()
	if maps.Equal(stored.Voting(nil, candidates...).VotedFor, stored.VotedFor) || !stored.Record.Synchronous() {
		return nil
	}
	record, err := rc.ReconcileBriefly(ctx)
	if err == nil {
		_, err = rc.StoreVote(ctx, record, candidates...)
	}
	return err
}
