package vote

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// switchoverProver proves that the candidate of a switchover has all WAL of the old primary. No other node can have
// more then, so there is no election.
//
// The promote action needs the proof itself. Pacemaker ignores a failed notification, so the lack of a warning from
// there could mean "complete" or "never checked". Clients cannot write meanwhile, and each process that the agent
// starts costs some 20 ms of CPU time. So all other work of a switchover is done before the shutdown or after the
// promotion.
type switchoverProver struct {
	action.Env
	Dir     *state.Dir
	Server  *server.View
	Scores  *score.Scorer
	Ballots *ballot.Box
}

// demotedPrimary is what the candidate knows of the demoted primary.
type demotedPrimary struct {
	Node        string
	End         wal.Position // its shutdown LSN; zero if that has not been read
	MayBeFenced bool         // Pacemaker's lists do not tell
}

// Check returns an error, and bans the candidate, unless it has all WAL of the old primary.
//
// The ban is a score of -INFINITY, which lasts until the candidate streams. With any other score, the location rule of
// crm_resource --move, which stays, would demote a healthy primary again and again.
func (p *switchoverProver) Check(
	ctx context.Context, me election.Vote, record *election.Record, old demotedPrimary,
) error {
	at := action.FormatPosition(me.Position)

	// Example: n2 was once promoted by hand, and has WAL up to LSN 900 on a timeline 5 of its own. n1 is shut down at
	// LSN 200 of the cluster's timeline 5. n2 is past the shutdown LSN, and yet lacks the commits of n1.
	if !record.Follows(me) {
		why := "this node has left the cluster's timelines, it is at " + at
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With(why))
	}

	// Example: n1 published a shutdown LSN on timeline 4, and was promoted again, to timeline 5. n2 has not streamed
	// since. If the old shutdown LSN is still published, n2 has reached it, and yet lacks all of timeline 5.
	if began := record.TimelineBegunBy(old.Node); me.Position.Timeline < began {
		why := fmt.Sprintf("this node has nothing of what %s wrote on timeline %d, it is at %s", old.Node, began, at)
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With(why))
	}

	// The same holds if the record does not show the end of the old primary's promotion yet, because Pacemaker demotes
	// it before its first monitor. A shutdown LSN or checkpoint on the candidate's timeline is then from an earlier
	// shutdown.
	if record.PrecedesPromotionOf(old.Node, me) {
		why := fmt.Sprintf("this node has nothing of what %s wrote after its promotion, it is at %s", old.Node, at)
		return p.Scores.BanSelf(ctx, me.Node, reason.ForeignHistory.With(why))
	}
	end, verdict, err := p.awaitShutdownLSN(ctx, me, old)
	switch verdict {
	case election.Complete:
		return nil
	case election.Incomplete:
		// Example: n2 lags at LSN 100 when n1 is shut down at LSN 200. n3 has confirmed the commits in between.
		cancelled := reason.SwitchoverCancelled.With(at, old.Node, action.FormatPosition(end))
		return p.Scores.BanSelf(ctx, me.Node, cancelled)
	}
	return p.checkShutdownCheckpoint(ctx, me, old, err)
}

// awaitShutdownLSN compares the candidate's position with the old primary's shutdown LSN, and waits for the shutdown
// LSN if it has not been read.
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
func (p *switchoverProver) checkShutdownCheckpoint(
	ctx context.Context, me election.Vote, old demotedPrimary, noLSN error,
) error {
	// A fenced primary publishes no shutdown LSN either. Example: the WAL of n2 ends with the checkpoint of an earlier
	// shutdown. n1 has since acknowledged commits that n3 confirmed, and is fenced. n2 would pass for complete.
	if old.MayBeFenced {
		return p.Scores.BanSelf(ctx, me.Node, reason.SwitchoverOrFenced.Because(noLSN, old.Node, p.Dir.Name()))
	}
	at := action.FormatPosition(me.Position)
	refuseUnproved := func(err error) error {
		why := reason.SwitchoverUnproved.Because(errors.Join(noLSN, err), old.Node, timing.AttrdTimeout, at)
		return p.Scores.BanSelf(ctx, me.Node, why)
	}
	if err := p.expectPAF(ctx, old.Node); err != nil {
		return refuseUnproved(err)
	}
	complete, err := p.DB.EndsWithShutdown(ctx, me.Position)

	// PAF's old primary may have voted after its shutdown. Example: n1 votes LSN 200, and the WAL of n2 ends with a
	// shutdown checkpoint at LSN 100. That checkpoint is from an earlier shutdown.
	vote, voted, _ := p.Ballots.VotePosition(ctx, old.Node)
	if voted && election.Compare(me.Position, vote) == election.Incomplete {
		cancelled := reason.SwitchoverCancelled.With(at, old.Node, action.FormatPosition(vote))
		return p.Scores.BanSelf(ctx, me.Node, cancelled)
	}
	if err != nil || !complete {
		return refuseUnproved(err)
	}
	p.Log.Warnf("the old primary %s did not say where its WAL ends (is it run by PAF?); "+
		"the last WAL record here, before %s, is a shutdown checkpoint", old.Node, at)
	p.Server.ResumeRestore() // that may be an earlier shutdown's, and then the archive may have the rest
	return nil
}

// expectPAF returns an error if a node may run this agent. Its shutdown LSN is then only late, and a checkpoint must
// not replace it: the candidate's last record may be the checkpoint of an earlier shutdown, even of the candidate's
// own.
func (p *switchoverProver) expectPAF(ctx context.Context, node string) error {
	attribute := crm.VersionAttribute(p.Req.Instance)
	_, found, err := p.CRM.Private(ctx, node, attribute)
	if found {
		return fmt.Errorf("%s has the attribute %s, and a shutdown checkpoint counts only beside PAF", node, attribute)
	}
	return err
}
