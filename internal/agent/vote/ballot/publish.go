package ballot

import (
	"context"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// PublishVote writes the ballot and then the position, so that a node which sees the position also sees its ballot.
func (b *Box) PublishVote(ctx context.Context, v election.Vote) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	switch {
	case v.Inconsistent:
		b.Log.Infof("this node votes: WAL up to %s; it is not consistent, and cannot be promoted", action.FormatPosition(v.Position))
	case v.Replays:
		b.Log.Infof("this node still replays its WAL, which ends before %s, and cannot be promoted yet", action.FormatPosition(v.Position))
	default:
		b.Log.Infof("this node votes: WAL up to %s", action.FormatPosition(v.Position))
	}
	b.Journal.NotePosition(v.Position)
	if err := b.CRM.SetPrivate(ctx, v.Node, b.Req.Attribute(attrBallot), v.Ballot()); err != nil {
		return err
	}
	failpoint.Hit("notify-ballot")
	return b.CRM.SetPrivate(ctx, v.Node, b.Req.Attribute(attrVote), v.Position.String())
}

// VoteOnce publishes a vote and waits for it, unless it is published already: every monitor repeats an election that waits.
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
	return parallel.Each([][2]string{{attrBallot, v.Ballot()}, {attrVote, v.Position.String()}}, func(part [2]string) error {
		return b.Peers.AwaitAttribute(ctx, v.Node, b.Req.Attribute(part[0]), part[1])
	})
}

// VoteForPAF votes before the demotion of a switchover, because a candidate that runs PAF wants a vote from every node. None
// can have more WAL than the candidate after the old primary's clean shutdown, so an early vote will do, and costs the clients
// no time. The ballot has no serial, which keeps it from being counted in a later election.
func (b *Box) VoteForPAF(ctx context.Context, self string) error {
	t := b.Req.Transition()
	if b.Req.Notify.Problem() != nil || t.Kind != election.Switchover || self == t.Candidate || !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	s, err := b.Server.WALPosition(ctx)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	v, err := b.voteOf(self, s)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	if err := b.PublishVote(ctx, v); err != nil {
		return err
	}
	b.NoteRequestedVote() // it has replaced any unprompted one, which the next monitor would withdraw
	return nil
}

// NoteUnpromptedVote records that this node is about to vote without a notification. It withdraws that vote when it streams
// again.
func (b *Box) NoteUnpromptedVote() { b.State.Save(func(m *State) { m.Voted = true }) }

// NoteRequestedVote records that this node's vote was given for a promotion, and so stays while the node streams.
func (b *Box) NoteRequestedVote() { b.State.Update(func(m *State) { m.Voted = false }) }

// HasUnpromptedVote reports whether an unprompted vote may still be published.
func (b *Box) HasUnpromptedVote() bool { return b.State.Get().Voted }
