package agent

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// demote makes the primary a standby: a clean shutdown, and a start as a standby. When
// the transition stops the instance next, it is left down: starting it would cost the
// cluster a second shutdown, and a crashed one a second crash recovery.
func (a *agent) demote(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("demote-begin")
	a.Voter.CompleteStops()
	if err := a.Claim.TakeOver(ctx); err != nil {
		return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
	}
	a.Forget()
	if a.Storage.HasHung() {
		return a.demoteHung(ctx)
	}
	defer a.Background.Wait()
	a.Background.Go(func() { // the notification has done so, as a rule
		if err := a.Records.ConsentToMove(ctx); err != nil {
			a.Log.Infof("the promotion of another node may wait for this one's vote: %v", err)
		}
	})
	processes, err := a.DB.Processes()
	if err != nil {
		return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
	}
	if processes.Postmaster == 0 {
		return a.demoteStopped(ctx)
	}
	var standby bool
	var who map[int]pg.WALSender
	_ = parallel.Beside(
		func() { who = a.Server.WALSenders(ctx) },
		func() error { standby = a.Server.IsStandby(ctx); return nil })
	if standby {
		return ocf.Success, nil
	}
	err = parallel.Beside(
		func() { a.Ballots.ClearShutdownLSN(ctx) },
		func() error { return a.Server.ShutDownForDemotion(ctx, who) })
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-down")
	return a.demoteDown(ctx)
}

// demoteDown goes on once the instance is down: the shutdown must have been clean, of
// a primary or of a standby that could not be asked.
func (a *agent) demoteDown(ctx context.Context) (ocf.ExitCode, error) {
	control, err := a.DB.Control(ctx)
	if err != nil && a.Req.StoppedNext() {
		a.Log.Warnf("it cannot be proved that the shutdown was clean, so PostgreSQL is not started again: %v", err)
		return ocf.Success, nil
	}
	if err != nil {
		return reason.Refuse(a.Req.SoftenIfLate(reason.Control.Because(err, a.Conf.DataDir)))
	}
	if clean := control.State == pg.StateShutDown || control.State == pg.StateShutDownRecovery; !clean {
		unclean := reason.UncleanShutdown.With(control.State, pg.StateShutDown)
		if a.Req.StoppedNext() {
			a.Log.Warnf("%v; the stop that follows goes on from there", unclean)
			return ocf.Success, nil
		}
		return reason.Refuse(unclean)
	}
	if a.Req.StoppedNext() {
		if control.State == pg.StateShutDown { // else the last checkpoint is not the end of its WAL
			a.Ballots.PublishShutdownLSN(ctx, ballot.ShutdownLSNOf(control))
		}
		return ocf.Success, nil
	}
	end, known := a.DB.ShutdownEnd(ctx, control)
	if !known {
		return a.followUp(ctx)
	}
	err = parallel.Beside(
		func() {
			a.Ballots.PublishShutdownLSN(ctx, end)
			failpoint.Hit("demote-published")
		},
		func() error { return a.Server.StartStandby(ctx) })
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-started")
	return ocf.Success, nil
}

// demoteStopped is demote on an instance that does not run, because it crashed or was
// stopped by hand.
func (a *agent) demoteStopped(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Server.EndOrphans(ctx); err != nil {
		return reason.Refuse(err)
	}
	if a.Req.StoppedNext() || a.Crashes.IsKeptDown() { // a transition may be older than the constraint
		a.Ballots.PublishStopped(ctx)
		return ocf.Success, nil
	}
	a.Ballots.ClearShutdownLSN(ctx)
	return a.followUp(ctx)
}

// followUp starts an old primary as a standby whose WAL does not tell where it ends, and
// tells the candidate that when it has replayed all it had.
func (a *agent) followUp(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Server.StartStandby(ctx); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-started")
	switch s, err := a.DB.WALPosition(ctx); {
	case err != nil:
		a.Log.Warnf("the standby is up, and cannot tell the other nodes where the WAL ended: %v", err)
	case !s.EndKnown(): // less than what there is would have a candidate take itself for complete
		a.Log.Warnf("the standby is up, and still replays what it had, %s by now: the other nodes are not told where the WAL ended", action.FormatPosition(s.End))
	default:
		a.Ballots.PublishShutdownLSN(ctx, s.End)
		failpoint.Hit("demote-published")
	}
	return ocf.Success, nil
}

// demoteHung leaves no standby. If no stop follows, it fails, so that one does.
func (a *agent) demoteHung(ctx context.Context) (ocf.ExitCode, error) {
	err := parallel.Beside(func() { a.Ballots.ClearShutdownLSN(ctx) }, func() error { return a.Storage.Kill(ctx) })
	switch {
	case err != nil:
		return reason.Refuse(err)
	case !a.Req.StoppedNext():
		return reason.Refuse(reason.StorageStillHangs.With("it was killed"))
	}
	return ocf.Success, nil
}
