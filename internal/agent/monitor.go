package agent

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/background"
)

// monitor reports the state of the instance. While PostgreSQL answers, that costs one connection and no other process,
// unless a promotion score or the CIB has changed, periodic upkeep is due, or the primary of this standby is alone.
// After a switchover, the first one on the old primary starts it as a standby.
//
// Monitors have no general pause during a change of roles. Pacemaker cancels those of the old and the new primary
// anyway. Pausing the others would not shorten the downtime, because most calls in that time are the new primary's
// first writes of the record and the scores.
func (a *agent) monitor(ctx context.Context) (ocf.ExitCode, error) {
	code, err := a.monitorInstance(ctx)
	if code == ocf.ErrGeneric && a.Req.Recurring() && !a.Req.RolePromoted() { // a failover would wait for the primary's
		a.SelfTest.AfterFailure(ctx, err)
	}
	if code == ocf.RunningPromoted && a.Req.RolePromoted() {
		a.ensureLeaseHolder(ctx)
		a.publishClients(ctx)
	}
	return code, err
}

// ensureLeaseHolder starts the process that holds a primary's lease, and gives its virtual IPs up with the quorum. A
// new primary's clients come first.
func (a *agent) ensureLeaseHolder(ctx context.Context) {
	hasJob := a.Nodes.HasLeaseDevice() || len(a.Nodes.OwnAddresses()) > 0
	if hasJob && !system.Within(a.Host, a.Server.PromotedAt(), timing.NewPrimaryWarmup) {
		if err := a.Launcher.Start(ctx, background.HoldLease); err != nil {
			a.Log.Debugf("the loss of the quorum is left to Pacemaker: %v", err)
		}
	}
}

// liftGate ends the silence that the lease of an earlier primary on this node has left. That primary has ended, and
// Pacemaker has decided anew.
func (a *agent) liftGate() {
	if a.Nodes.HasLeaseDevice() {
		a.Host.LiftGate(a.Conf.Port)
	}
}

// publishClients needs neither PostgreSQL nor its storage: pools open the most connections while those are in trouble.
func (a *agent) publishClients(ctx context.Context) {
	if last := a.Scores.Last(); !last.UpkeepLate && !a.Primary.DefersWork() {
		ctx, cancel := timing.Part(ctx, 0.5)
		defer cancel()
		a.Clients.Monitor(ctx, a.Nodes.OwnAddresses(), last.Nodes, last.Ready)
	}
}

func (a *agent) monitorInstance(ctx context.Context) (ocf.ExitCode, error) {
	if !a.Req.Recurring() {
		a.List.ForgetContactIfRestarted(ctx)
		a.resetPublished()
		a.Status.PublishVersionAgain(ctx) // a node without a version counts as one with PAF
		a.Divergence.ResumeRepair(ctx)
		a.Status.ResetDegraded()
	}
	action.LogProblems(a.Log, a.Conf.Ignored, a.Conf.Problems)
	if _, remain := a.Storage.KilledProcesses(); remain {
		a.Log.Debugf("the processes were killed because the storage hangs, and cannot exit yet")
		return ocf.NotRunning, nil
	}
	a.releaseHold(ctx)
	if a.Req.Recurring() && a.startDemoted(ctx) {
		a.Log.Debugf("the start after the demotion is unfinished: the instance is a standby, as that has reported")
		return ocf.Success, nil
	}
	if a.Req.RolePromoted() {
		a.Primary.AwaitFirstStandby(ctx)
		a.Primary.WriteUnwrittenPromotion(ctx)
	}

	status, queryErr := a.Server.AwaitStatus(ctx)
	if queryErr == nil {
		return a.monitorUp(ctx, status)
	}
	processes, restarted, err := a.Server.FindProcesses(ctx)
	if err != nil {
		return a.stateUnknown(err)
	}
	if restarted { // by the watcher, after a crash
		if status, queryErr = a.Server.AwaitStatus(ctx); queryErr == nil {
			return a.monitorUp(ctx, status)
		}
	}
	if hung := a.Storage.CheckByProcesses(ctx, queryErr, processes); hung != nil {
		return reason.Refuse(hung)
	}
	code, err := a.monitorNoAnswer(ctx, queryErr, processes)
	if code == ocf.NotRunning && a.Req.Probe() {
		a.Ballots.PublishOfflineLSN(ctx)
		a.Archive.PublishStopped(ctx)
		a.Archive.MakeRoom(ctx)
	}
	return code, err
}

// releaseHold resumes a WAL receiver that no other process will. A promotion that goes on waits for it to exit,
// whatever the state of the hold.
func (a *agent) releaseHold(ctx context.Context) {
	if a.Promoter.IsLeftToMonitors() && a.Receiver.State() != hold.Streaming {
		a.Receiver.ReleaseOnPromotion(ctx)
	}
	a.Receiver.ReleaseOverdue(ctx)
}

// monitorUp monitors an instance that has answered, or a closed standby.
func (a *agent) monitorUp(ctx context.Context, status query.Status) (ocf.ExitCode, error) {
	a.Decider.NoteAnswer()
	if status.Closed == datadir.NotClosed {
		a.Server.Replay.Forget()
	}
	if !status.InRecovery {
		a.Promoter.EndOldSenders()
	}
	if err := a.Storage.CheckByStatus(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	if a.Req.Recurring() {
		a.Claim.EnsureWatcher(ctx)
		a.storeJournalLater(ctx)
		a.Crashes.CorrectDoubleCount(ctx) // of a crash that both the watcher and a monitor have reported
		a.List.CheckOverwritten(status)
		if !a.Storage.IsStalled() {
			a.Templates.Monitor(ctx, a.Settings)
		}
		a.Site.Monitor(ctx, status)
	}
	if status.ActualAddress != nil {
		return a.monitorAtActualAddress(ctx, status)
	}
	a.Status.ResetDegraded()
	a.Status.SetWarning(cmp.Or(a.Records.VoteWarning(), standby.ClosedWarning(status)))
	var code ocf.ExitCode
	var lost bool
	err := parallel.Both(func() { lost = a.Status.VersionLost(ctx) }, func() (err error) {
		code, err = a.monitorRole(ctx, status)
		return err
	})
	if lost {
		a.noteAttributesLost()
	}
	if err == nil && a.Req.Recurring() {
		a.removeStaleBans(ctx)
		a.takeUpLeftovers(ctx, status)
		a.Delay.Publish(ctx, status.ApplyDelay)
		a.Links.Publish(ctx, a.Nodes.LinkedAddresses())
		if !a.Storage.IsStalled() {
			a.Records.NoteFlushedLSN(ctx, status)
			a.Follower.Monitor(ctx, status) // before the parameter settings undoes an edit
			a.Settings.Monitor(ctx)
			a.List.ReleaseIfOff(ctx, status)
			a.keepHosts(ctx, status)
			if !a.isNewPrimary() {
				a.TLS.Monitor(ctx, status, a.Nodes.Last())
			}
			a.KeptRows.DiscardOutdated(ctx, status)
		}
	}
	return code, err
}

// keepHosts leaves primary_conninfo alone during a vote: replay would stop until the halted WAL receiver has exited.
// Only a standby that stays halted for lack of a primary has to be shown the way.
func (a *agent) keepHosts(ctx context.Context, status query.Status) {
	if a.Receiver.StaysHalted() {
		a.Hosts.ConfineAnew(ctx)
	}
	if a.Receiver.State() == hold.Streaming {
		a.Addresses.Monitor(ctx, status)
		a.Hosts.Monitor(ctx, status)
		a.TLS.KeepUnrelatedFilesOut(ctx, status)
	}
}

// isNewPrimary reports whether the logins at other nodes have to wait.
func (a *agent) isNewPrimary() bool {
	return system.Within(a.Host, a.Server.PromotedAt(), timing.NewPrimaryLogins)
}

// monitorRole does the work of the role that PostgreSQL has reported.
func (a *agent) monitorRole(ctx context.Context, status query.Status) (ocf.ExitCode, error) {
	if !status.InRecovery {
		return a.monitorPrimary(ctx, status)
	}
	if promoting, err := a.Promoter.StillPromoting(ctx); promoting || err != nil {
		return a.Promoter.MonitorResult(err)
	}
	a.Ballots.AllowPromotion(ctx)
	attributesLost, err := a.Standby.Monitor(ctx, status)
	if attributesLost {
		defer a.noteAttributesLost()
	}
	if err != nil {
		return reason.Refuse(err)
	}
	if status.Closed == datadir.NotClosed {
		a.Promoter.NoteCheckpointer(ctx, status)
		a.Consumers.MonitorStandby(ctx, status)
		if status.Streams() && a.Receiver.State() == hold.Streaming && !a.Storage.IsStalled() {
			a.Archive.Monitor(ctx, status)
		}
	}
	if !status.Streams() && !a.Storage.IsStalled() {
		a.Archive.MakeRoom(ctx)
	}
	a.Flaws.Monitor(ctx, status, a.SelfTest.Monitor(ctx, status, a.Nodes.Last()))
	return ocf.Success, nil
}

// monitorPrimary checks that the primary has not been replaced, and then does its upkeep, the most urgent first.
func (a *agent) monitorPrimary(ctx context.Context, status query.Status) (ocf.ExitCode, error) {
	if err := a.Primary.RefuseSuperseded(ctx, status); err != nil {
		return reason.Refuse(err)
	}
	a.Promoter.SwitchSegmentLate(ctx)
	if a.Primary.DefersWork() {
		return ocf.RunningPromoted, nil
	}
	if a.Req.RolePromoted() && !a.Storage.IsStalled() {
		a.Consumers.MonitorPrimary(ctx, status)
	}
	began := time.Now()
	a.Primary.UpdateScoresRecordAndList(ctx, status)
	if !a.Req.RolePromoted() {
		return ocf.RunningPromoted, nil
	}
	a.List.NoteContact()
	a.Crashes.NoteParameters()
	inTime := !a.Scores.Last().UpkeepLate && time.Since(began) < max(timing.MonitorQueryTimeout, a.Req.Timeout/3)
	if inTime && !a.Storage.IsStalled() { // otherwise the cluster or the storage does not answer
		a.Status.ShowText(ctx, "")
		a.Status.PublishVersion(ctx)
		a.Restarts.Monitor(ctx)
		a.Upstream.Monitor(ctx, status)
		a.Archive.Monitor(ctx, status)
		a.Slots.MonitorPrimary(ctx, status)
		a.Divergence.HastenCheckpoint(ctx, status.Current.Timeline)
		if !a.isNewPrimary() {
			a.Flaws.Monitor(ctx, status, a.SelfTest.Monitor(ctx, status, a.Nodes.Last()))
		}
		a.Ballots.AllowPromotion(ctx)
		a.Subscriptions.Monitor(ctx, status)
	}
	return ocf.RunningPromoted, nil
}

// noteAttributesLost is for a monitor that has noticed a restart of attrd.
func (a *agent) noteAttributesLost() {
	a.List.ForgetContact()
	a.resetPublished()
}

// resetPublished makes the next monitor publish its attributes again. They are lost when the node's Pacemaker restarts,
// and a probe follows each restart, also while PostgreSQL keeps running in maintenance mode. No probe follows a restart
// of attrd alone.
func (a *agent) resetPublished() {
	a.Attributes.Reset()
	a.Clients.Reset()
	a.Records.RepublishStored() // it has no cache in attribute.Table, which gives the reason
}
