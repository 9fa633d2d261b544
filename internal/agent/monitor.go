package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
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

// unanswered judges an instance that could not be asked, by its processes and its
// pg_control. found is findProcesses's: who looks anew and finds no server has not claimed its death.
func (a *agent) unanswered(ctx context.Context, s judge.Observation) (ocf.ExitCode, error) {
	if s.IsStartingUp() && a.Server.Replay.Advances(ctx, s.SegmentSize()) {
		return a.monitorReplaying(ctx, s)
	}
	v := a.Judge.Decide(s)
	if v.Err != nil && a.Req.Recurring() && !s.HasPostmaster() && a.Claim.IsReported() {
		a.Log.Infof("the postmaster is gone, and Pacemaker has been told: %v", v.Err)
		return s.RoleBefore(), nil
	}
	return a.judged(ctx, s, v)
}

// judged is a monitor's result for a verdict that needed no answer from PostgreSQL.
func (a *agent) judged(ctx context.Context, s judge.Observation, v judge.Verdict) (ocf.ExitCode, error) {
	if v.Err == nil && v.Code == ocf.Success {
		if going, err := a.Promoter.StillPromoting(ctx); going || err != nil {
			return a.Promoter.MonitorResult(err)
		}
	}
	if v.Err == nil && a.Judge.IsPersistentlyRefused(s) {
		return a.monitorRefused(ctx, s, v.Code)
	}
	if v.Warning != "" {
		a.Log.Warnf("%s", v.Warning)
	}
	return v.Code, v.Err
}

// monitorReplaying is a monitor's result for an instance that replays and lets nobody in yet.
func (a *agent) monitorReplaying(ctx context.Context, s judge.Observation) (ocf.ExitCode, error) {
	if !a.Req.Recurring() {
		standby, err := a.DB.StandbySignal()
		if err == nil && !standby {
			return ocf.RunningPromoted, nil
		}
		return ocf.Success, nil
	}
	a.Status.Show(ctx, nodestatus.Notice{Subject: "replay", Text: a.Server.Replay.Describe(ctx, s.SegmentSize())})
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if code := s.RoleBefore(); code != ocf.Success {
		if left, long := a.Crashes.IsReplayTooLong(wait, s.SegmentSize()); long {
			return reason.Refuse(reason.LongReplay.With(left >> 20))
		}
		return code, nil
	}
	if _, err := a.Voter.Nominate(wait, vote.NominateOptions{Patient: true, VerifyScores: a.Standby.ScoresDue()}); err != nil {
		a.Log.Infof("this node replays its WAL, and has not voted: %v", err)
	}
	return ocf.Success, nil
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
