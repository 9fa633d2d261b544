package agent

import (
	"context"

	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// promote makes the standby the primary, if it may, and returns as soon as it accepts
// writes. The checkpoint that PostgreSQL then makes is not waited for.
func (a *agent) promote(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("promote-begin")
	defer a.background.Wait()
	a.voter.CompleteStops()
	conn, status, err := a.promoter.Connect(ctx)
	if err != nil {
		conn = nil
		status, err = a.promoter.StatusFromFiles(ctx, err)
	}
	if err != nil {
		return reason.Refuse(err)
	}
	p := &promotion.Attempt{Conn: conn, MayRestart: true}
	defer p.Close()
	if !status.InRecovery {
		return a.promoteAgain(ctx, status)
	}
	if err := a.voter.Prepare(ctx, status); err != nil {
		a.crashes.CorrectCount(ctx) // or this failure and one that is counted twice could reach migration-threshold
		return reason.Refuse(err)
	}
	failpoint.Hit("promote-decided")
	a.promoter.NoteHalfSegment(status)
	if err := a.carryOut(ctx, p); err != nil {
		if startup, goesOn := a.promoter.GoesOn(p, err); goesOn {
			a.rememberPromotion()
			a.promoter.LeaveToMonitors(p, startup)
			return ocf.Success, nil
		}
		return reason.Refuse(reason.Promote.Because(err, a.conf.DataDir))
	}
	failpoint.Hit("promote-writes")
	a.rememberPromotion()
	a.promoter.SwitchSegment(ctx, p.Conn)
	a.claim.EnsureWatcher(ctx)
	return ocf.Success, nil
}

// carryOut gives the order, and waits until the instance accepts writes.
func (a *agent) carryOut(ctx context.Context, p *promotion.Attempt) (err error) {
	if p.Before, err = a.db.NewestTimeline(); err != nil {
		return err
	}
	if err := a.promoter.Order(ctx, p); err != nil {
		return err
	}
	a.background.Go(func() { a.receiver.ReleaseOnPromotion(ctx) })
	a.background.Go(func() { a.archive.BackfillLater(ctx) })
	failpoint.Hit("promote-told")
	return a.promoter.AwaitWrites(ctx, p)
}

// promoteAgain is for an instance that is a primary already: by a promotion that was cut
// short and completed meanwhile, or by somebody's hand, beside the cluster.
func (a *agent) promoteAgain(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if !a.req.Notify.Present() {
		return ocf.Success, nil
	}
	self, err := a.req.NodeName(ctx)
	if err != nil {
		return reason.Refuse(err)
	}
	h, err := a.server.History(status.Current.Timeline)
	if err != nil {
		return reason.Refuse(reason.Ask.Because(err, a.conf.DataDir))
	}
	record, err := a.records.Read(ctx)
	if err != nil {
		return reason.Refuse(reason.OwnVote.Because(err))
	}
	if record != nil && !record.Reigns(self, h) {
		return reason.Refuse(reason.Stranger.With(a.conf.DataDir, h.Timeline, record.Node, record.History.Timeline))
	}
	a.rememberPromotion()
	return ocf.Success, nil
}
