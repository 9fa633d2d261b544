package ballot

import (
	"context"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/failpoint"
)

// PublishVote publishes a vote. It does not wait until the other nodes can read it; AwaitPublished does.
func (b *Box) PublishVote(ctx context.Context, v election.Vote) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	switch {
	case v.Inconsistent:
		b.Log.Infof("this node votes: WAL up to %s; it is not consistent, and cannot be promoted",
			action.FormatPosition(v.Position))
	case v.Replays:
		b.Log.Infof("this node still replays its WAL, which ends before %s, and cannot be promoted yet",
			action.FormatPosition(v.Position))
	default:
		b.Log.Infof("this node votes: WAL up to %s", action.FormatPosition(v.Position))
	}
	b.Journal.NotePosition(v.Position)

	// The ballot comes first, so that a node which sees the position also sees its ballot. Example: n3 still replays,
	// and n2 reads its vote between the two writes. A position without a ballot would pass for a vote of PAF's, so n2
	// would take n3 for a node that can be promoted.
	if err := b.CRM.SetPrivate(ctx, v.Node, b.Req.Attribute(attrBallot), v.Ballot()); err != nil {
		return err
	}
	failpoint.Hit("notify-ballot")
	return b.CRM.SetPrivate(ctx, v.Node, b.Req.Attribute(attrVote), v.Position.String())
}

// VoteOnce publishes a vote and waits for it, unless it is published already: every monitor repeats an election that
// waits.
func (b *Box) VoteOnce(ctx context.Context, me election.Vote) error {
	published, _, err := b.readVotes(ctx, []string{me.Node}, false)
	if v, given := published[me.Node]; err == nil && given && v.Ballot() == me.Ballot() {
		return nil
	}
	if err := b.PublishVote(ctx, me); err != nil {
		return err
	}
	return b.AwaitPublished(ctx, me)
}

// AwaitPublished waits until both parts of a vote can be read back.
func (b *Box) AwaitPublished(ctx context.Context, v election.Vote) error {
	parts := [][2]string{{attrBallot, v.Ballot()}, {attrVote, v.Position.String()}}
	return parallel.Each(parts, func(part [2]string) error {
		return b.Peers.AwaitAttribute(ctx, v.Node, b.Req.Attribute(part[0]), part[1])
	})
}

// VoteForPAF votes before the demotion of a switchover, because a candidate that runs PAF wants a vote from every node.
// No node can have more WAL than the candidate after the old primary's clean shutdown, so an early vote will do, and
// costs the clients no time.
func (b *Box) VoteForPAF(ctx context.Context, self string) error {
	transition := b.Req.Transition()
	isSwitchover := b.Req.Notify.Problem() == nil && transition.Kind == election.Switchover
	isOtherVoter := self != transition.Candidate && slices.Contains(transition.Voters, self)
	if !isSwitchover || !isOtherVoter {
		return nil
	}
	failpoint.Hit("notify-vote")
	position, err := b.Server.WALPosition(ctx)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}

	// The ballot gets no serial, so no later election counts it. Example: n3 votes LSN 100, the switchover is aborted,
	// and n3 confirms LSN 200. Then n1 is lost. The record still has the same serial, so with that serial the early
	// vote would let n2 win with LSN 150.
	vote, err := b.voteOf(self, position)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	if err := b.PublishVote(ctx, vote); err != nil {
		return err
	}

	// This vote has replaced any unprompted vote. Example: n3 has an unprompted vote, votes here, and still streams
	// from n1. Its next monitor would withdraw the new vote, for which PAF on n2 waits.
	b.NoteRequestedVote()
	return nil
}

// NoteUnpromptedVote records that this node is about to vote without a notification. The node withdraws that vote when
// it streams again: see EndCandidacy.
func (b *Box) NoteUnpromptedVote() { b.State.Save(func(m *State) { m.Voted = true }) }

// NoteRequestedVote records that this node's vote was given for a promotion, and so stays while the node streams.
func (b *Box) NoteRequestedVote() { b.State.Update(func(m *State) { m.Voted = false }) }

// HasUnpromptedVote reports whether an unprompted vote may still be published.
func (b *Box) HasUnpromptedVote() bool { return b.State.Get().Voted }
