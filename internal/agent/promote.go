package agent

import (
	"context"

	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/failpoint"
)

// promote makes the standby the primary, if it may become one, and returns as soon as it accepts writes. It does not
// wait for the checkpoint that follows.
func (a *agent) promote(ctx context.Context) (ocf.ExitCode, error) {
	a.refusalFile().Remove() // a start that ends early leaves it
	code, err := a.promoteStandby(ctx)
	if err != nil && ctx.Err() == nil {
		_ = a.refusalFile().Replace(true) // without it the promotion is only repeated sooner
	}
	return code, err
}

// refusalFile tells the next start that promote has refused, and has neither used up its whole timeout nor been killed.
// It outlasts the stop.
func (a *agent) refusalFile() state.File { return a.Dir.File(".refused") }

// takeRefusal reports whether that file is there, and removes it.
func (a *agent) takeRefusal() (refused bool) {
	if a.refusalFile().Read(&refused) == nil {
		a.refusalFile().Remove()
	}
	return refused
}

func (a *agent) promoteStandby(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("promote-begin")
	defer a.Background.Wait()
	peers.CompleteStops(a.Req, a.Dir) // beside fencing, Pacemaker names only one of the nodes that it stops
	a.startDemoted(ctx)
	conn, status, err := a.Promoter.Connect(ctx)
	if err != nil {
		conn = nil
		if status, err = a.Promoter.StatusFromFiles(ctx, err); err != nil {
			return reason.Refuse(err)
		}
	}
	attempt := &promotion.Attempt{Conn: conn, Status: status, MayRestart: true}
	defer attempt.Close()
	if !status.InRecovery {
		return a.promoteAgain(ctx, status)
	}

	if status.NoWALSenders { // start refuses that, but a demotion and an administrator do not
		a.Crashes.CorrectCount(ctx)
		return reason.Refuse(reason.NoWALSenders.With())
	}

	if status.ApplyDelay > 0 {
		return reason.Refuse(a.refuseDelayed(ctx, status))
	}
	if status.Closed == datadir.Inconsistent {
		return reason.Refuse(a.refuseInconsistent(ctx))
	}
	a.Consumers.BeforePromotion(ctx, status)
	a.KeptRows.DiscardSuperseded(ctx)

	// Halt the WAL receiver, count the votes, write the record, and check that no WAL has arrived since.
	if err := a.Voter.Approve(ctx, status); err != nil {
		a.Crashes.CorrectCount(ctx) // or this failure and one that is counted twice could reach migration-threshold
		return reason.Refuse(err)
	}
	failpoint.Hit("promote-decided")
	a.liftGate()

	if err := a.promoteServer(ctx, attempt); err != nil {
		startup, goesOn := a.Promoter.GoesOn(attempt, err)
		if !goesOn {
			return reason.Refuse(reason.Promote.Because(err, a.Conf.DataDir))
		}
		a.RememberPromotion()
		a.Promoter.LeaveToMonitors(attempt, startup)
		return ocf.Success, nil
	}
	failpoint.Hit("promote-writes")
	a.RememberPromotion()
	if attempt.Conn != nil {
		a.Promoter.SwitchSegment(ctx, attempt.Conn)
	} else {
		a.Promoter.SwitchSegmentLate(ctx)
	}
	a.Claim.EnsureWatcher(ctx)
	return ocf.Success, nil
}

// promoteServer tells PostgreSQL to promote, and waits until it accepts writes.
func (a *agent) promoteServer(ctx context.Context, p *promotion.Attempt) (err error) {
	if p.Before, err = a.DB.NewestTimeline(); err != nil {
		return err
	}
	if err := a.Promoter.AwaitCheckpointer(ctx, p); err != nil {
		return err
	}
	a.Promoter.AskArchive(ctx)
	if err := a.Promoter.Order(ctx, p); err != nil {
		return err
	}
	a.Background.Go(func() { a.Receiver.ReleaseOnPromotion(ctx) })
	a.Background.Go(func() { a.Archive.StartBackfill(ctx) })
	failpoint.Hit("promote-told")
	return a.Promoter.AwaitWrites(ctx, p)
}

// promoteAgain handles an instance that is a primary already: an interrupted promotion has completed meanwhile, or
// somebody has promoted it by hand. It succeeds unless the record names another primary.
func (a *agent) promoteAgain(ctx context.Context, status query.Status) (ocf.ExitCode, error) {
	a.Log.Debugf("the instance is a primary already")
	if !a.Req.Notify.Present() {
		return ocf.Success, nil
	}
	self, err := a.Req.NodeName(ctx)
	if err != nil {
		return reason.Refuse(err)
	}
	h, err := a.Server.History(status.Current.Timeline)
	if err != nil {
		return a.stateUnknown(err)
	}
	record, err := a.Records.Reconcile(ctx)
	if err != nil {
		return reason.Refuse(reason.OwnPositionUnknown.Because(err))
	}
	if record != nil && !record.IsPrimary(self, h) {
		return reason.Refuse(reason.UnrecordedPrimary.With(a.Conf.DataDir, h.Timeline, record.Node,
			record.History.Timeline))
	}
	a.RememberPromotion()

	// The serial has not changed, so the votes for this promotion would still count. Example: after a reload, Pacemaker
	// promotes the running primary n1 again. n3 votes LSN 100, streams on, and confirms LSN 200. If n1 were lost before
	// a monitor has deleted that vote, and n3 failed to vote again, n2 could win with LSN 150.
	cleanup, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := a.Ballots.DeleteVotes(cleanup); err != nil {
		a.Log.Infof("a monitor deletes the votes of this promotion: %v", err)
	}
	return ocf.Success, nil
}

// refuseInconsistent refuses a promotion that would shut PostgreSQL down, and lets Pacemaker choose among the other
// nodes.
func (a *agent) refuseInconsistent(ctx context.Context) error {
	if a.Req.Node() == "" {
		return reason.Inconsistent.With(a.Conf.DataDir)
	}
	a.Crashes.CorrectCount(ctx)
	return reason.Inconsistent.Because(a.Scores.SuspendSelfAndStopped(ctx, a.Req.Node()), a.Conf.DataDir)
}
