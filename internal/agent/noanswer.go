package agent

import (
	"context"

	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitorNoAnswer is for an instance that could not be asked. found is findProcesses's. One that somebody restarts at this moment is asked once
// more.
func (a *agent) monitorNoAnswer(ctx context.Context, asked error, found pg.Processes) (ocf.ExitCode, error) {
	s := a.Judge.Examine(asked, found)
	if !a.Judge.IsBeingRestarted(s) {
		return a.unanswered(ctx, s)
	}
	a.Judge.AwaitReturn(ctx)
	found, err := a.DB.Processes()
	if err != nil {
		return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
	}
	if found.Postmaster != 0 {
		status, err := a.Server.AwaitStatus(ctx)
		if err == nil {
			return a.monitorUp(ctx, status)
		}
		asked = err
	}
	return a.unanswered(ctx, a.Judge.Examine(asked, found))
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
