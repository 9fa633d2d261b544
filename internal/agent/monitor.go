package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitor tells the truth about the instance. While PostgreSQL answers, that costs
// one connection and no other process, unless a promotion score has changed.
func (a *agent) monitor(ctx context.Context) (ocf.ExitCode, error) {
	if !a.Req.Recurring() {
		a.resetPublished()
		a.Divergence.ResumeRepair(ctx)
		a.Status.ResetDegraded()
	}
	config.LogProblems(a.Log, a.Conf.Ignored, a.Conf.Problems)
	if _, remain := a.Storage.KilledProcesses(); remain {
		return ocf.NotRunning, nil
	}
	a.Receiver.ReleaseOverdue(ctx)
	status, err := a.Server.AwaitStatus(ctx)
	if err != nil {
		found, back, unknown := a.Server.FindProcesses(ctx)
		if unknown != nil {
			return reason.Refuse(reason.StateUnknown.Because(unknown, a.Conf.DataDir))
		}
		if back {
			status, err = a.Server.AwaitStatus(ctx)
		}
		if err != nil {
			if hung := a.Storage.CheckByProcesses(ctx, err, found); hung != nil {
				return reason.Refuse(hung)
			}
			code, err := a.monitorNoAnswer(ctx, err, found)
			if code == ocf.NotRunning && a.Req.Probe() {
				a.Ballots.PublishOfflineLSN(ctx)
			}
			return code, err
		}
	}
	return a.monitorUp(ctx, status)
}

// monitorUp is for an instance that has answered.
func (a *agent) monitorUp(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	a.Judge.NoteAnswer()
	if err := a.Storage.CheckByStatus(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	if a.Req.Recurring() {
		a.Claim.EnsureWatcher(ctx)
		a.storeJournalLater(ctx)
		a.Crashes.CorrectDoubleCount(ctx)
		a.List.CheckOverwritten(status)
	}
	if status.ActualAddress != nil {
		return a.monitorAtActualAddress(ctx, status)
	}
	a.Status.ResetDegraded()
	a.Status.SetWarning(a.Records.StoreWarning())
	code, err := a.report(ctx, status)
	if err == nil && a.Req.Recurring() {
		a.removeStaleBans(ctx)
	}
	return code, err
}

// report is a monitor's result for an instance that has answered.
func (a *agent) report(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if status.InRecovery {
		if going, err := a.Promoter.StillPromoting(ctx); going || err != nil {
			return a.Promoter.MonitorResult(err)
		}
		return a.Standby.Monitor(ctx, status)
	}
	if err := a.Primary.RefuseSuperseded(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	a.Promoter.SwitchSegmentLate(ctx)
	if a.Primary.DefersWork() {
		return ocf.RunningPromoted, nil
	}
	began := time.Now()
	a.Primary.RefreshScores(ctx, status)
	if !a.Req.RolePromoted() {
		return ocf.RunningPromoted, nil
	}
	a.List.NoteContact()
	a.Crashes.NoteParameters()
	if time.Since(began) < timing.MonitorQueryTimeout && !a.Storage.IsStalled() { // otherwise the cluster or the storage does not answer
		a.Status.ShowText(ctx, "")
		a.Status.PublishVersion(ctx)
		a.Restarts.Monitor(ctx)
		a.Archive.Monitor(ctx, status.Current.Timeline)
		a.Slots.MonitorPrimary(ctx, status)
	}
	return ocf.RunningPromoted, nil
}

// resetPublished has the next monitor tell the version, and the next start: the attributes go with the node's
// Pacemaker, and a probe follows each start of that, also while PostgreSQL runs on under
// maintenance mode.
func (a *agent) resetPublished() {
	a.Status.RepublishVersion()
	a.Restarts.Republish()
	a.Records.RepublishStored()
	a.List.Republish()
}
