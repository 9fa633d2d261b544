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
	defer a.Background.Wait()
	a.Voter.CompleteStops()
	conn, status, err := a.Promoter.Connect(ctx)
	if err != nil {
		conn = nil
		status, err = a.Promoter.StatusFromFiles(ctx, err)
	}
	if err != nil {
		return reason.Refuse(err)
	}
	p := &promotion.Attempt{Conn: conn, MayRestart: true}
	defer p.Close()
	if !status.InRecovery {
		return a.promoteAgain(ctx, status)
	}
	if err := a.Voter.Prepare(ctx, status); err != nil {
		a.Crashes.CorrectCount(ctx) // or this failure and one that is counted twice could reach migration-threshold
		return reason.Refuse(err)
	}
	failpoint.Hit("promote-decided")
	a.Promoter.NoteHalfSegment(status)
	if err := a.carryOut(ctx, p); err != nil {
		if startup, goesOn := a.Promoter.GoesOn(p, err); goesOn {
			a.RememberPromotion()
			a.Promoter.LeaveToMonitors(p, startup)
			return ocf.Success, nil
		}
		return reason.Refuse(reason.Promote.Because(err, a.Conf.DataDir))
	}
	failpoint.Hit("promote-writes")
	a.RememberPromotion()
	a.Promoter.SwitchSegment(ctx, p.Conn)
	a.Claim.EnsureWatcher(ctx)
	return ocf.Success, nil
}

// carryOut gives the order, and waits until the instance accepts writes.
func (a *agent) carryOut(ctx context.Context, p *promotion.Attempt) (err error) {
	if p.Before, err = a.DB.NewestTimeline(); err != nil {
		return err
	}
	if err := a.Promoter.Order(ctx, p); err != nil {
		return err
	}
	a.Background.Go(func() { a.Receiver.ReleaseOnPromotion(ctx) })
	a.Background.Go(func() { a.Archive.StartBackfill(ctx) })
	failpoint.Hit("promote-told")
	return a.Promoter.AwaitWrites(ctx, p)
}

// promoteAgain is for an instance that is a primary already: by a promotion that was cut
// short and completed meanwhile, or by somebody's hand, beside the cluster.
func (a *agent) promoteAgain(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if !a.Req.Notify.Present() {
		return ocf.Success, nil
	}
	self, err := a.Req.NodeName(ctx)
	if err != nil {
		return reason.Refuse(err)
	}
	h, err := a.Server.History(status.Current.Timeline)
	if err != nil {
		return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
	}
	record, err := a.Records.Read(ctx)
	if err != nil {
		return reason.Refuse(reason.OwnPositionUnknown.Because(err))
	}
	if record != nil && !record.IsPrimary(self, h) {
		return reason.Refuse(reason.UnrecordedPrimary.With(a.Conf.DataDir, h.Timeline, record.Node, record.History.Timeline))
	}
	a.RememberPromotion()
	return ocf.Success, nil
}
