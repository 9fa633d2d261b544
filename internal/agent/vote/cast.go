package vote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// BeforePromote handles the notification before a promotion: this node votes. A switchover has no election, and needs only the
// old primary's shutdown LSN.
func (v *Voter) BeforePromote(ctx context.Context) error {
	if err := v.Req.Notify.Problem(); err != nil {
		return err
	}
	noted := peers.NoteStops(v.Req, v.Dir, v.Req.Notify.Promote)
	if v.Req.Transition().Kind == election.Switchover {
		return noted
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.NotificationShare)
	defer cancel()
	return errors.Join(noted, parallel.Both(func() { v.Cause.FindLater(ctx) }, func() error { return v.castVote(ctx) }))
}

// castVote halts the WAL receiver and publishes where this node's WAL ends. The candidate checks its candidacy instead.
func (v *Voter) castVote(ctx context.Context) error {
	self, t := v.Req.Node(), v.Req.Transition()
	if !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	before := v.Receiver.State()
	halt := func() error {
		err := v.Receiver.HaltForVote(ctx)
		if err != nil {
			v.Receiver.ReleaseUnneeded(ctx, before)
			v.Ballots.Withdraw(ctx)
			return fmt.Errorf("this node cannot vote: %w", err)
		}
		return nil
	}
	skipHalt := v.Receiver.MayVoteUnhalted(ctx) // by the remembered record, which may be out of date
	if !skipHalt {
		if err := halt(); err != nil {
			return err
		}
	}
	if self == t.Candidate {
		return v.checkCandidacy(ctx, self, t)
	}
	own, mayStream, err := v.voteFor(ctx, t.Candidate)
	if skipHalt && !mayStream {
		if err := halt(); err != nil {
			return err
		}
		own, mayStream, err = v.voteFor(ctx, t.Candidate)
	} else if err != nil && v.Records.Refresh(ctx) == nil && v.Receiver.CandidateWasLast() {
		own, mayStream, err = v.voteFor(ctx, t.Candidate) // or one slow read keeps the receiver halted beside that primary
	}
	if mayStream {
		v.Receiver.ReleaseUnneeded(ctx, before)
	}
	if err != nil { // the receiver stays halted: this node may have more WAL than the winner, and is compared first
		v.Ballots.Withdraw(ctx)
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	if err := v.Ballots.PublishVote(ctx, own); err != nil {
		return err
	}
	// A monitor withdraws an unprompted vote when the node streams, as it may from the candidate. This one must stay.
	v.Ballots.NoteRequestedVote()
	failpoint.Hit("notify-voted")
	return v.Ballots.AwaitPublished(ctx, own)
}

// checkCandidacy gives up a promotion that this node must not get, or that another node would win.
func (v *Voter) checkCandidacy(ctx context.Context, self string, t election.Transition) error {
	if !v.Nodes.MayBePrimary(ctx, self) {
		return v.stepBack(ctx, self, ocf.Explain(reason.NeverPrimary.With(self)))
	}
	v.usePermit(ctx)
	return v.yieldToBetterCandidate(ctx, self, t)
}

// voteFor returns this node's vote, and whether its WAL receiver may go on streaming meanwhile.
func (v *Voter) voteFor(ctx context.Context, candidate string) (_ election.Vote, mayStream bool, err error) {
	own, err := v.Ballots.OwnVote(ctx, v.Req.Node())
	mayStream = err == nil && hold.MayStreamOn(own.Record, candidate, own.Vote)
	own.Vote.Replays = own.Vote.Replays || v.yields(own.Record)
	return own.Vote, mayStream, err
}
