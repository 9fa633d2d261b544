package vote

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// switchoverProver proves that the candidate of a switchover has all WAL of the old primary. No other node can have more then, so
// there is no election.
type switchoverProver struct {
	action.Env
	Dir     *state.Dir
	Scores  *score.Keeper
	Ballots *ballot.Box
}

// demotedPrimary is what the candidate knows of the demoted primary.
type demotedPrimary struct {
	Node        string
	End         wal.Position // its shutdown LSN; zero if that has not been read
	MayBeFenced bool         // Pacemaker's lists do not tell
}

// Check returns an error, and bans the candidate, unless it has all WAL of the old primary.
func (p *switchoverProver) Check(ctx context.Context, me election.Vote, record *election.Record, old demotedPrimary) error {
	at := action.FormatPosition(me.Position)
	if !record.Follows(me) {
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With("this node has left the cluster's timelines, it is at "+at))
	}
	if began := record.TimelineBegunBy(old.Node); me.Position.Timeline < began {
		why := fmt.Sprintf("this node has nothing of what %s wrote on timeline %d, it is at %s", old.Node, began, at)
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With(why))
	}
	if record.PrecedesPromotionOf(old.Node, me) { // a shutdown LSN or checkpoint of its timeline is from an earlier shutdown
		why := fmt.Sprintf("this node has nothing of what %s wrote after its promotion, it is at %s", old.Node, at)
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With(why))
	}
	end, verdict, err := p.awaitShutdownLSN(ctx, me, old)
	switch verdict {
	case election.Complete:
		return nil
	case election.Incomplete:
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverCancelled.With(at, old.Node, action.FormatPosition(end)))
	}
	return p.checkShutdownCheckpoint(ctx, me, old, err)
}

// awaitShutdownLSN compares the candidate's position with the old primary's shutdown LSN, and waits for that if it has not been read.
func (p *switchoverProver) awaitShutdownLSN(
	ctx context.Context, me election.Vote, old demotedPrimary,
) (end wal.Position, verdict election.Verdict, err error) {
	if verdict = election.Compare(me.Position, old.End); verdict != election.Unknown {
		return old.End, verdict, nil
	}
	err = timing.AwaitAttributes(ctx, func(ctx context.Context, _ bool) (published bool, err error) {
		if end, published, err = p.Ballots.ShutdownLSN(ctx, old.Node); published {
			verdict = election.Compare(me.Position, end)
		}
		return verdict != election.Unknown, err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil // the refusal names the timeout
	}
	return end, verdict, err
}

// checkShutdownCheckpoint is the proof for an old primary that has published no shutdown LSN; PAF never does. The old
// primary's last record was its shutdown checkpoint, so the candidate's last record must be one.
func (p *switchoverProver) checkShutdownCheckpoint(ctx context.Context, me election.Vote, old demotedPrimary, noLSN error) error {
	if old.MayBeFenced { // a fenced primary is silent, too, and may have acknowledged commits after that checkpoint
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverOrFenced.Because(noLSN, old.Node, p.Dir.Name()))
	}
	at := action.FormatPosition(me.Position)
	if err := p.expectPAF(ctx, old.Node); err != nil {
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverUnproved.Because(errors.Join(noLSN, err), old.Node, timing.AttrdTimeout, at))
	}
	complete, err := p.DB.EndsWithShutdown(ctx, me.Position)
	if vote, ok, _ := p.Ballots.VotePosition(ctx, old.Node); ok && election.Compare(me.Position, vote) == election.Incomplete {
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverCancelled.With(at, old.Node, action.FormatPosition(vote)))
	}
	if err != nil || !complete {
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverUnproved.Because(errors.Join(noLSN, err), old.Node, timing.AttrdTimeout, at))
	}
	p.Log.Warnf("the old primary %s did not say where its WAL ends (is it run by PAF?); "+
		"the last WAL record here, before %s, is a shutdown checkpoint", old.Node, at)
	return nil
}

// expectPAF returns an error if a node may run this agent, whose shutdown LSN is then late. The candidate's last record may be the
// checkpoint of an earlier shutdown, even its own.
func (p *switchoverProver) expectPAF(ctx context.Context, node string) error {
	attribute := crm.VersionAttribute(p.Req.Instance)
	_, found, err := p.CRM.Private(ctx, node, attribute)
	if found {
		return fmt.Errorf("%s has the attribute %s, and a shutdown checkpoint counts only beside PAF", node, attribute)
	}
	return err
}
