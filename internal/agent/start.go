package agent

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server/tablespace"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/metadata"
)

// start starts the instance, always as a standby: only a promotion makes a primary. A crashed primary replays its own
// WAL first.
//
// Example: n1 loses power, and n2 is promoted. If n1 came back as the primary that it was, both would accept writes.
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
		// These may repair what the next check refuses, such as another node's primary_conninfo in a restored backup.
		a.Templates.Keep(ctx)
		a.Follower.BeforeStart(ctx)
		a.Settings.BeforeStart(ctx)
		a.Addresses.BeforeConnect(ctx)
	} else {
		a.Templates.Monitor(ctx, a.Settings)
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
//
// The safety of a start rests on the order of these steps. PostgreSQL connects to a primary and confirms commits by
// itself, as soon as it runs. So whatever keeps it from confirming the wrong commits comes before step 6. In the
// examples, n1 is the primary, and its commits wait for ANY 1 (n2, n3).
func (a *agent) startStopped(ctx context.Context) (ocf.ExitCode, error) {
	// 1. End the processes that a dead postmaster has left. They could still write to the files that the next steps
	// read, and PostgreSQL does not start while they use its shared memory.
	if err := a.Server.EndOrphans(ctx); err != nil {
		return reason.Refuse(err)
	}
	control, err := a.DB.Control(ctx)
	if err != nil {
		return reason.Refuse(a.Req.SoftenIfLate(reason.Control.Because(err, a.Conf.DataDir)))
	}

	// 2. Find out whether the instance was a primary, and whether its data was replaced. The start destroys the
	// evidence: it overwrites the state in pg_control, and renames backup_label. Example: only n3 confirms a commit,
	// and is then restored from an older base backup. If n3 did not notice that, and n1 were lost, the votes of n2 and
	// n3 could settle an election although neither has the commit.
	//
	// This step also precedes the others that read the record, because it drops a stored record that is about other
	// data.
	wasPrimary := a.Server.WasPrimary(control.State)
	_ = a.Server.CompleteForks(ctx) // half a segment would hide WAL that this node has; step 6 reports a failure
	a.Records.CheckData(ctx, control)
	if wasPrimary {
		a.Archive.PublishStopped(ctx)
	}

	// 3. Undo what is left of the last run, and decide where the standby will connect. Steps 4 and 5 ask the server
	// that primary_conninfo leads to, which must be the one that PostgreSQL will stream from. Example: n3 has streamed
	// from the standby n2, which has diverged since. If n3 kept that route, it would be compared with the primary, and
	// then receive the WAL of n2.
	a.resetUpstream(ctx)

	// 4. Refuse a start after which the standby would confirm commits wrongly. First remove the history files of
	// timelines that the cluster has abandoned, so that the checks see the instance as PostgreSQL will start it.
	a.Divergence.RemoveAbandonedTimelines(ctx, control)

	// Example: n1 is lost with WAL up to LSN 300, and n2 is promoted at LSN 200. If n1 were started, its WAL receiver
	// would report LSN 300. n2 would take that to confirm its own commit at LSN 250, which n1 does not have.
	if err := a.Divergence.RefuseBeforeStart(ctx); err != nil {
		return reason.Refuse(err)
	}

	// After a wrong fencing, a standby without any WAL of the new primary would stream from the old one (invariant 5).
	if err := a.Divergence.RefuseOldPrimary(ctx, control); err != nil {
		return reason.Refuse(err)
	}

	// A standby whose WAL ends within a record must begin the primary's timeline at the fork.
	a.prepareToFollow(ctx, control)

	// A standby that lacks the directory of a new tablespace would come up, and end again a moment later.
	if _, err := tablespace.Make(ctx, a.Env); err != nil {
		return reason.Refuse(err)
	}

	// 5. Correct what this node's votes rest on. The offline vote is withdrawn only now, because it stays true if the
	// start is refused. It must not outlast the start. Example: n3 has said that its WAL ends at LSN 100, is started,
	// and confirms a commit at LSN 200. An election by the old answer would overlook the commit.
	a.Ballots.ClearOfflineLSN(ctx)

	// If step 2 has found the data replaced, ask the primary how much WAL this node needs for its vote to count again.
	// The primary may be lost before the first monitor could ask.
	a.Records.BoundFlushedLSN(ctx)

	// 6. Start PostgreSQL. Whether to wait for the replay is decided first, by the files as the crash has left them.
	// The second attempt is for a diverged instance that PostgreSQL refuses to start, while there is no primary and an
	// election may need its vote.
	failover := a.Crashes.ShouldFailOver(ctx, control)
	replaying, err := a.Server.StartAfterCrash(ctx, failover)
	if timeline, needed := a.Divergence.TimelineToVoteFrom(ctx, err); needed {
		replaying, err = a.Server.StartOnTimeline(ctx, timeline)
	}
	if err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("start-up")

	// 7. Reset the state file, which describes the last run. That comes before the remaining steps, or it would erase
	// what they note. A server that still replays answers no query, so the monitors take over from here.
	a.Forget()
	if replaying {
		a.leaveReplaying(ctx, wasPrimary)
		return ocf.Success, nil
	}

	// 8. The server has come up, so its storage does not hang. Compare it with the primary once more, before it can
	// become a candidate: step 4 lets the start pass if it cannot tell, and PostgreSQL may have replayed more WAL from
	// the archive.
	a.Storage.ForgetHang()
	if err := a.Divergence.RefuseAfterStart(ctx); err != nil {
		return reason.Refuse(err)
	}

	// 9. Take part in the choice of the next primary. This comes last, because a promotion score lets Pacemaker promote
	// the node. The delay is published first, so that an election knows of a delayed standby.
	a.publishDelay(ctx)
	if failover && a.Conf.AfterCrash == metadata.AfterCrashFailover {
		a.Standby.NoteNotStreaming()
		a.Voter.YieldAfterCrash(ctx)
		return ocf.Success, nil
	}

	// A promotion that was refused is left to the monitors: repeating it at once would use up migration-threshold. But
	// if the standby has crashed, the crash explains the refusal, and this start has removed that cause.
	refusalMayLast := a.takeRefusal() && control.State != datadir.StateArchiveRecovery
	a.Scores.RetryPromotion(ctx, refusalMayLast)
	a.Voter.NominateAfterStart(ctx, wasPrimary)
	a.Standby.AfterOwnStart()
	return ocf.Success, nil
}

// resetUpstream ends the gate and the hold of the last run, and makes primary_conninfo lead to the primary.
func (a *agent) resetUpstream(ctx context.Context) {
	a.liftGate()
	a.Receiver.Drop()
	a.Upstream.Leave(ctx, "this standby is started")
	a.Site.BeforeStart(ctx)
	a.Hosts.BeforeStart(ctx)
}

// forkShare is the share of a start's time that a slow primary gets in prepareToFollow.
const forkShare = 0.4

// prepareToFollow gets the beginnings of the primary's later timelines before a start. If the primary does not answer,
// a standby with a cut record is started within a hold. A standby site does not wait for its primary in that way: it
// may follow by the archive while the link is down.
//
// A slow primary is waited for. Example: the archive has the cut record, and this standby has not. Started without the
// primary's first segment, it would restore that record, and then stream from beyond the fork. The price is that a
// primary which hangs right then holds the start, and so its own failover, up for some 13 s.
func (a *agent) prepareToFollow(ctx context.Context, control datadir.ControlData) {
	a.Server.ResumeRestore() // the archive may show that another site has taken over, and a backup needs it
	asking, cancel := timing.ForSlowStep(ctx, forkShare)
	defer cancel()
	answer := a.Divergence.AskForLaterTimeline(asking, control)
	answered := answer.Err == nil && !answer.Upstream.RefusedConnection()
	knowsForks := answered && a.Server.FetchForks(asking, answer.Upstream) == nil
	if !knowsForks && a.Conf.RemotePrimary == "" {
		a.Receiver.HaltAtCutRecord(ctx)
	}
}

// startRunning handles an instance that runs already. It succeeds for a standby that is not being promoted.
//
// Pacemaker takes a started instance for a standby. Example: n2 was promoted by hand, while n1 is the primary. If the
// start of n2 succeeded, Pacemaker would show one primary while two accept writes.
func (a *agent) startRunning(ctx context.Context) (ocf.ExitCode, error) {
	a.Log.Debugf("PostgreSQL runs already, so only its role is checked")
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

	// Ask again: a promotion that has completed between the two checks above has escaped both.
	status, err = a.Server.StatusOrRole(ctx)
	if err != nil || !status.InRecovery {
		return reason.Refuse(reason.StartOnPrimary.With(a.Conf.DataDir))
	}

	// A standby that was started by hand has not been through the checks of startStopped.
	if !status.Streams() {
		if err := a.Divergence.RefuseAfterStart(ctx); err != nil {
			return reason.Refuse(err)
		}
	}
	return ocf.Success, nil
}
