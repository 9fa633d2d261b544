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

// monitorNoAnswer monitors an instance whose query has failed with queryErr. One that somebody is restarting at this
// moment is queried once more. The processes must come from FindProcesses, which also claims a dead postmaster.
func (a *agent) monitorNoAnswer(ctx context.Context, queryErr error, processes pg.Processes) (ocf.ExitCode, error) {
	observed := a.Decider.Examine(queryErr, processes)
	if !a.Decider.IsBeingRestarted(observed) {
		return a.monitorByProcesses(ctx, observed)
	}
	a.Decider.AwaitReturn(ctx)
	processes, err := a.DB.Processes()
	if err != nil {
		return a.stateUnknown(err)
	}
	if processes.Postmaster != 0 {
		status, err := a.Server.AwaitStatus(ctx)
		if err == nil {
			return a.monitorUp(ctx, status)
		}
		queryErr = err
	}
	return a.monitorByProcesses(ctx, a.Decider.Examine(queryErr, processes))
}

// monitorByProcesses derives the result from the instance's processes and pg_control.
func (a *agent) monitorByProcesses(ctx context.Context, o judge.Observation) (ocf.ExitCode, error) {
	if o.IsStartingUp() && a.Server.Replay.Advances(ctx, o.SegmentSize()) {
		return a.monitorReplaying(ctx, o)
	}
	v := a.Decider.Decide(o)
	if v.Err != nil && a.Req.Recurring() && !o.HasPostmaster() && a.Claim.IsReported() {
		a.Log.Infof("the postmaster is gone, and Pacemaker has been told: %v", v.Err)
		return o.RoleBefore(), nil
	}
	return a.applyVerdict(ctx, o, v)
}

// applyVerdict returns the result for a verdict, unless a promotion goes on or PostgreSQL keeps refusing the agent.
func (a *agent) applyVerdict(ctx context.Context, o judge.Observation, v judge.Verdict) (ocf.ExitCode, error) {
	if v.Err == nil && v.Code == ocf.Success {
		if promoting, err := a.Promoter.StillPromoting(ctx); promoting || err != nil {
			return a.Promoter.MonitorResult(err)
		}
	}
	if v.Err == nil && a.Decider.IsPersistentlyRefused(o) {
		return a.monitorRefused(ctx, o, v.Code)
	}
	if v.Warning != "" {
		a.Log.Warnf("%s", v.Warning)
	}
	return v.Code, v.Err
}

// monitorReplaying monitors an instance that replays WAL and accepts no connections yet.
func (a *agent) monitorReplaying(ctx context.Context, o judge.Observation) (ocf.ExitCode, error) {
	if !a.Req.Recurring() {
		standby, err := a.DB.StandbySignal()
		if err == nil && !standby {
			return ocf.RunningPromoted, nil
		}
		return ocf.Success, nil
	}
	a.Status.Show(ctx, nodestatus.Notice{
		Subject: nodestatus.SubjectReplay, Text: a.Server.Replay.Describe(ctx, o.SegmentSize()),
	})
	wait, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if code := o.RoleBefore(); code != ocf.Success {
		if left, long := a.Crashes.IsReplayTooLong(wait, o.SegmentSize()); long {
			return reason.Refuse(reason.LongReplay.With(left >> 20))
		}
		return code, nil
	}
	if _, err := a.Voter.Nominate(wait,
		vote.NominateOptions{WaitForLastPrimary: true, VerifyScores: a.Standby.ScoresDue()}); err != nil {
		a.Log.Infof("this node replays its WAL, and has not voted: %v", err)
	}
	a.followRecordWithoutAnswer(ctx)
	return ocf.Success, nil
}

func (a *agent) followRecordWithoutAnswer(ctx context.Context) {
	if attributesLost := a.Standby.FollowRecordWithoutAnswer(ctx); attributesLost {
		a.noteAttributesLost()
	}
}
