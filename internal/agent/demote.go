package agent

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/failpoint"
)

// demote makes the primary a standby, by a clean shutdown and a start as a standby. If the transition stops the
// instance next, it is left down: a start would cost a second shutdown, and after a crash a second crash recovery. In a
// switchover, or if the stop does not come, a later action starts it.
func (a *agent) demote(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("demote-begin")
	peers.CompleteStops(a.Req, a.Dir)
	if err := a.Claim.TakeOver(ctx); err != nil {
		return a.stateUnknown(err)
	}
	a.Forget()
	if a.Storage.HasHung() {
		return a.demoteHung(ctx)
	}
	defer a.Background.Wait()
	a.Background.Go(func() { // usually the notification has done this already
		if err := a.Records.ConsentToMove(ctx); err != nil {
			a.Log.Infof("the promotion of another node may wait for this one's vote: %v", err)
		}
	})
	processes, err := a.DB.Processes()
	if err != nil {
		return a.stateUnknown(err)
	}
	if processes.Postmaster == 0 {
		return a.demoteStopped(ctx)
	}
	var deferral server.Deferral
	var senders map[int]query.WALSender
	var asking sync.WaitGroup
	asking.Go(func() { senders = a.Server.WALSenders(ctx) })
	asking.Go(func() { deferral = a.Demoted.Choose(ctx) })
	standby := a.Server.IsStandby(ctx)
	asking.Wait()
	if standby {
		a.Log.Debugf("the instance is a standby already, so there is nothing to demote")
		return ocf.Success, nil
	}
	err = parallel.Both(
		func() { a.Ballots.ClearShutdownLSN(ctx) },
		func() error { return a.Server.ShutDownForDemotion(ctx, senders) })
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-down")
	return a.demoteDown(ctx, deferral)
}

// demoteDown continues after the shutdown, which must have been clean. It publishes where the WAL ends, and starts the
// standby or defers that. The instance may also have been a standby that did not answer.
func (a *agent) demoteDown(ctx context.Context, deferral server.Deferral) (ocf.ExitCode, error) {
	control, err := a.DB.Control(ctx)
	if err != nil && a.Req.StoppedNext() {
		a.Log.Warnf("it cannot be proved that the shutdown was clean, so PostgreSQL is not started again: %v", err)
		return ocf.Success, nil
	}
	if err != nil {
		return reason.Refuse(a.Req.SoftenIfLate(reason.Control.Because(err, a.Conf.DataDir)))
	}
	if clean := control.State == datadir.StateShutDown || control.State == datadir.StateShutDownRecovery; !clean {
		unclean := reason.UncleanShutdown.With(control.State, datadir.StateShutDown)
		if a.Req.StoppedNext() {
			a.Log.Warnf("%v; the stop that follows goes on from there", unclean)
			return ocf.Success, nil
		}
		return reason.Refuse(unclean)
	}
	if a.Req.StoppedNext() {
		if control.State == datadir.StateShutDown { // else the last checkpoint is not the end of its WAL
			a.Ballots.PublishShutdownLSN(ctx, ballot.ShutdownLSNOf(control))
		}
		a.Demoted.LeaveDown()
		return ocf.Success, nil
	}
	end, known := a.DB.ShutdownEnd(ctx, control)
	if !known {
		return a.startAndPublishEnd(ctx)
	}
	err = parallel.Both(
		func() {
			a.Ballots.PublishShutdownLSN(ctx, end)
			failpoint.Hit("demote-published")
		},
		func() error { return a.Demoted.DeferStart(ctx, deferral) })
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-started")
	return ocf.Success, nil
}

// startDemoted is server.DemotedStarter.StartIfDeferred. That makes none of the checks of the start action, which the
// old primary of a switchover does not need. One that was left down may have WAL that no standby has received. So it
// is started only while it has no successor, and is otherwise left for Pacemaker to recover.
//
// Example: n1 is demoted at LSN 300, and misses the notification of the promotion of n2 at LSN 200. If its monitor
// started it, n1 would confirm the commits of n2 up to LSN 300.
func (a *agent) startDemoted(ctx context.Context) (unfinished bool) {
	if a.Demoted.IsLeftDown() {
		record, err := a.Records.Read(ctx)
		if err != nil || !record.PromotedLast(a.Req.Node()) {
			a.Log.Infof("the old primary is not started as a standby: %v", cmp.Or(err, errSucceeded))
			return false
		}
	}
	return a.Demoted.StartIfDeferred(ctx)
}

var errSucceeded = errors.New("another node may have been promoted since its demotion")

// demoteStopped demotes an instance that has crashed or was stopped by hand.
func (a *agent) demoteStopped(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Server.EndOrphans(ctx); err != nil {
		return reason.Refuse(err)
	}
	if a.Req.StoppedNext() || a.Crashes.IsKeptDown() { // a transition may be older than the constraint
		a.Ballots.PublishStopped(ctx)
		return ocf.Success, nil
	}
	a.Ballots.ClearShutdownLSN(ctx)
	return a.startAndPublishEnd(ctx)
}

// startAndPublishEnd starts an old primary as a standby when its files do not show where its WAL ends. It publishes
// that position for the candidate if all local WAL has been replayed.
func (a *agent) startAndPublishEnd(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Server.StartStandby(ctx); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("demote-started")
	switch s, err := a.DB.WALPosition(ctx); {
	case err != nil:
		a.Log.Warnf("the standby is up, and cannot tell the other nodes where the WAL ended: %v", err)
	case !s.EndKnown(): // with too low a position, a candidate that lacks WAL would count as complete
		a.Log.Warnf("the standby is up, and still replays what it had, %s by now: the other nodes are not told where "+
			"the WAL ended", action.FormatPosition(s.End))
	default:
		a.Ballots.PublishShutdownLSN(ctx, s.End)
		failpoint.Hit("demote-published")
	}
	return ocf.Success, nil
}

// demoteHung kills a primary whose storage hangs. That leaves no standby, so it fails unless a stop follows.
func (a *agent) demoteHung(ctx context.Context) (ocf.ExitCode, error) {
	err := parallel.Both(func() { a.Ballots.ClearShutdownLSN(ctx) }, func() error { return a.Storage.Kill(ctx) })
	switch {
	case err != nil:
		return reason.Refuse(err)
	case !a.Req.StoppedNext():
		return reason.Refuse(reason.StorageStillHangs.With("it was killed"))
	}
	return ocf.Success, nil
}
