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
	if !a.req.Recurring() {
		a.resetPublished()
		a.divergence.ResumeRepair(ctx)
		a.status.ResetDegraded()
	}
	config.WarnOf(a.log, a.conf.Ignored, a.conf.Problems)
	if _, remain := a.storage.KilledRemain(); remain {
		return ocf.NotRunning, nil
	}
	a.receiver.ReleaseForgotten(ctx)
	status, err := a.server.AwaitStatus(ctx)
	if err != nil {
		found, back, unknown := a.server.FindProcesses(ctx)
		if unknown != nil {
			return reason.Refuse(reason.Ask.Because(unknown, a.conf.DataDir))
		}
		if back {
			status, err = a.server.AwaitStatus(ctx)
		}
		if err != nil {
			if hung := a.storage.JudgeByProcesses(ctx, err, found); hung != nil {
				return reason.Refuse(hung)
			}
			code, err := a.monitorNoAnswer(ctx, err, found)
			if code == ocf.NotRunning && a.req.Probe() {
				a.ballots.PublishOfflineLSN(ctx)
			}
			return code, err
		}
	}
	return a.monitorUp(ctx, status)
}

// monitorUp is for an instance that has answered.
func (a *agent) monitorUp(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	a.judge.NoteAnswer()
	if err := a.storage.JudgeByStatus(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	if a.req.Recurring() {
		a.claim.EnsureWatcher(ctx)
		a.storeJournalLater(ctx)
		a.crashes.CountOnce(ctx)
		a.list.CheckOverwritten(status)
	}
	if status.Detour != nil {
		return a.monitorAtActualAddress(ctx, status)
	}
	a.status.ResetDegraded()
	a.status.SetWarning(a.records.StoreWarning())
	return a.report(ctx, status)
}

// report is a monitor's result for an instance that has answered.
func (a *agent) report(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if status.InRecovery {
		if going, err := a.promoter.StillPromoting(ctx); going || err != nil {
			return a.promoter.MonitorResult(err)
		}
		return a.standby.Monitor(ctx, status)
	}
	if err := a.primary.RefuseSuperseded(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	a.promoter.SwitchSegmentLate(ctx)
	if a.primary.LeavesToNext() {
		return ocf.RunningPromoted, nil
	}
	began := time.Now()
	a.primary.RefreshScores(ctx, status)
	if !a.req.RolePromoted() {
		return ocf.RunningPromoted, nil
	}
	a.list.NoteContact()
	a.crashes.NoteParameters()
	if time.Since(began) < timing.MonitorQueryTimeout && !a.storage.IsStalled() { // otherwise the cluster or the storage does not answer
		a.status.ShowText(ctx, "")
		a.status.PublishVersion(ctx)
		a.restarts.Monitor(ctx)
		a.archive.Monitor(ctx, status.Current.Timeline)
		a.slots.Monitor(ctx, a.slots.OfPrimary(status))
	}
	return ocf.RunningPromoted, nil
}

// unanswered judges an instance that could not be asked, by its processes and its
// pg_control. found is findProcesses's: who looks anew and finds no server has not claimed its death.
func (a *agent) unanswered(ctx context.Context, s judge.Observation) (ocf.ExitCode, error) {
	if pg.IsStartingUp(s.Asked) && s.Runs() && a.server.ReplayAdvances(ctx, s.Control.Segment) {
		return a.monitorReplaying(ctx, s)
	}
	if s.Missed() {
		s.Misses, s.Enough = a.judge.CountMiss(), timing.Hangs.In(a.req.MissInterval())
	}
	v := judge.Decide(s)
	if v.Err != nil && a.req.Recurring() && s.Processes.Postmaster == 0 && a.claim.IsReported() {
		a.log.Infof("the postmaster is gone, and Pacemaker has been told: %v", v.Err)
		return s.RoleBefore(), nil
	}
	return a.judged(ctx, s, v)
}

// judged is a monitor's result for a verdict that needed no answer from PostgreSQL.
func (a *agent) judged(ctx context.Context, s judge.Observation, v judge.Verdict) (ocf.ExitCode, error) {
	if v.Err == nil && v.Code == ocf.Success {
		if going, err := a.promoter.StillPromoting(ctx); going || err != nil {
			return a.promoter.MonitorResult(err)
		}
	}
	if v.Err == nil && a.req.Recurring() && s.Processes.Postmaster != 0 && a.judge.IsRefusedForGood(s.Asked) {
		return a.monitorRefused(ctx, s, v.Code)
	}
	if v.Warning != "" {
		a.log.Warnf("%s", v.Warning)
	}
	return v.Code, v.Err
}

// monitorReplaying is a monitor's result for an instance that replays and lets nobody in yet.
func (a *agent) monitorReplaying(ctx context.Context, s judge.Observation) (ocf.ExitCode, error) {
	if !a.req.Recurring() {
		standby, err := a.db.StandbySignal()
		if err == nil && !standby {
			return ocf.RunningPromoted, nil
		}
		return ocf.Success, nil
	}
	a.status.Show(ctx, nodestatus.Notice{Subject: "replay", Text: a.server.ReplayText(ctx, s.Control.Segment)})
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if code := s.RoleBefore(); code != ocf.Success {
		if left, long := a.crashes.LongReplay(wait, s.Control.Segment); long {
			return reason.Refuse(reason.LongReplay.With(left >> 20))
		}
		return code, nil
	}
	if _, err := a.voter.Nominate(wait, vote.Occasion{Patient: true, VerifyScores: a.standby.ScoresDue()}); err != nil {
		a.log.Infof("this node replays its WAL, and has not voted: %v", err)
	}
	return ocf.Success, nil
}

// resetPublished has the next monitor tell the version, and the next start: the attributes go with the node's
// Pacemaker, and a probe follows each start of that, also while PostgreSQL runs on under
// maintenance mode.
func (a *agent) resetPublished() {
	a.status.RepublishVersion()
	a.restarts.Republish()
	a.records.RepublishStored()
	a.list.Republish()
}
