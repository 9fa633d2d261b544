package agent

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/metadata"
)

// start starts the instance, always as a standby: only a promotion makes a primary. A crashed primary replays its own WAL first.
func (a *agent) start(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("start-begin")
	a.recallConstraints(ctx)
	a.Crashes.AllowStart(ctx)
	if err := a.Storage.RefuseHung(); err != nil {
		return reason.Refuse(err)
	}
	action.LogProblems(a.Log, a.Conf.Ignored)
	if err := a.Validator.CheckNode(ctx); err != nil {
		return reason.Refuse(err)
	}
	processes, _, err := a.Server.FindProcesses(ctx)
	if err != nil {
		return a.stateUnknown(err)
	}
	if processes.Postmaster == 0 {
		a.Settings.BeforeStart(ctx) // which may repair what the next check refuses
	}
	if err := a.Validator.CheckSettings(ctx); err != nil {
		return reason.Refuse(err)
	}
	if processes.Postmaster != 0 {
		return a.startRunning(ctx)
	}
	return a.startStopped(ctx)
}

// startStopped starts an instance that does not run, unless it has diverged, and offers it as a candidate.
func (a *agent) startStopped(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Server.EndOrphans(ctx); err != nil {
		return reason.Refuse(err)
	}
	control, err := a.DB.Control(ctx)
	if err != nil {
		return reason.Refuse(a.Req.SoftenIfLate(reason.Control.Because(err, a.Conf.DataDir)))
	}
	wasPrimary := a.Server.WasPrimary(control.State)
	a.Records.CheckData(ctx, control)
	a.Receiver.Drop()
	a.Upstream.Leave(ctx, "this standby is started")
	a.Site.BeforeStart(ctx)
	a.Hosts.BeforeStart(ctx)
	a.Divergence.RemoveAbandonedTimelines(ctx, control)
	if err := a.Divergence.RefuseBeforeStart(ctx); err != nil {
		return reason.Refuse(err)
	}
	if err := a.Divergence.RefuseOldPrimary(ctx, control); err != nil {
		return reason.Refuse(err)
	}
	a.Ballots.ClearOfflineLSN(ctx)
	a.Records.BoundFlushedLSN(ctx)
	failover := a.Crashes.ShouldFailOver(ctx, control)
	replaying, err := a.Server.StartAfterCrash(ctx, failover)
	if timeline, needed := a.Divergence.TimelineToVoteFrom(ctx, err); needed {
		replaying, err = a.Server.StartOnTimeline(ctx, timeline)
	}
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("start-up")
	a.Forget()
	if replaying {
		a.leaveReplaying(ctx, wasPrimary)
		return ocf.Success, nil
	}
	a.Storage.ForgetHang()
	if err := a.Divergence.RefuseAfterStart(ctx); err != nil {
		return reason.Refuse(err)
	}
	a.publishDelay(ctx)
	if failover && a.Conf.AfterCrash == metadata.AfterCrashFailover {
		a.Standby.NoteNotStreaming()
		a.Voter.YieldAfterCrash(ctx)
		return ocf.Success, nil
	}
	a.Scores.RetryPromotion(ctx, a.takeRefusal() && control.State != datadir.StateArchiveRecovery) // a crash is no lasting cause
	a.Voter.NominateAfterStart(ctx, wasPrimary)
	a.Standby.AfterOwnStart()
	return ocf.Success, nil
}

// startRunning handles an instance that runs already. It succeeds for a standby that is not being promoted.
func (a *agent) startRunning(ctx context.Context) (ocf.ExitCode, error) {
	status, err := a.Server.StatusOrRole(ctx)
	switch {
	case err != nil:
		return a.stateUnknown(err)
	case !status.InRecovery:
		return reason.Refuse(reason.StartOnPrimary.With(a.Conf.DataDir))
	}
	promoting, err := a.Server.IsPromoting(ctx)
	switch {
	case err != nil:
		return a.stateUnknown(err)
	case promoting:
		return reason.Refuse(reason.StartOnPromoting.With(a.Conf.DataDir))
	}
	status, err = a.Server.StatusOrRole(ctx)
	if err != nil || !status.InRecovery { // a promotion has completed meanwhile
		return reason.Refuse(reason.StartOnPrimary.With(a.Conf.DataDir))
	}
	if !status.Streams() {
		if err := a.Divergence.RefuseAfterStart(ctx); err != nil {
			return reason.Refuse(err)
		}
	}
	return ocf.Success, nil
}
