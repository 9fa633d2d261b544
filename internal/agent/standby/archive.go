package standby

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
)

// archiveRetryInterval is how long a standby runs without restore_command before that is tried again.
const archiveRetryInterval = 10 * time.Minute

// pauseArchiveAtLoss pauses restore_command on a synchronous standby that has just lost its stream. The standby calls
// it twice between two attempts to connect, and a primary that is restarted in place is back within seconds.
func (sb *Monitor) pauseArchiveAtLoss(status query.Status) {
	hasStreamed := status.Receive != nil && sb.State.Get().Health() == Streaming
	if !sb.Req.Recurring() || !hasStreamed || sb.Server.MayRestoreBePaused() {
		return
	}
	record := sb.Records.Stored().Record
	if record != nil && len(record.Sync) > 0 && record.Sync[0].WaitsFor(sb.Req.Node()) {
		sb.Server.PauseRestore()
	}
}

// bypassArchive has the standby do without restore_command if that runs, and commits on the primary wait for this node.
// The standby is restarted only if the command hangs and cannot be paused.
func (sb *Monitor) bypassArchive(ctx context.Context) error {
	if sb.DB.RestoreHangs(0) == "" || !sb.writesWaitForThisNode(ctx) {
		return nil
	}
	if sb.Server.TryRestorePause() {
		sb.Log.Infof("writes wait for this standby, and the primary has its WAL: restore_command is paused")
		return nil
	}
	programs := sb.DB.RestoreHangs(server.RestoreCommandTimeout)
	if programs == "" {
		return nil
	}
	sb.Log.Warnf(
		"writes wait for this standby, and it waits for restore_command (%s), which has brought nothing for %s: "+
			"it is started again without it", programs, server.RestoreCommandTimeout)
	return sb.Server.RestartStandbyWithoutArchive(ctx)
}

// useArchive restarts a standby that has run without restore_command for a while. The archive may have WAL that the
// primary has removed.
func (sb *Monitor) useArchive(ctx context.Context) error {
	if sb.DB.RunsWithout(restored.Setting) < archiveRetryInterval {
		return nil
	}
	sb.Log.Warnf("the primary has removed WAL that this standby needs, and it runs without restore_command: it is " +
		"started again with it")
	return sb.Server.RestartStandby(ctx)
}

// archiveUse finds out whether the replay can use the archive.
func (sb *Monitor) archiveUse(ctx context.Context, status query.Status) ArchiveUse {
	_, halted := sb.Receiver.Current()
	recovery, err := sb.DB.Recovery()
	segments, unlisted := sb.DB.CompleteSegments()
	absent := sb.lacksRestoreCommand(ctx)
	withheld := !absent && (sb.Server.MayRestoreBePaused() || sb.DB.RunsWithout(restored.Setting) > 0)
	return ArchiveUse{
		Prevented: halted || status.ReplayPaused || status.Conflict || withheld || err != nil || unlisted != nil,
		Absent:    absent, AttemptAge: max(sb.DB.RestoreRunsFor(), recovery.ReceiverAge), Segments: segments,
	}
}

// lacksRestoreCommand reads the files, because the running server has the agent's filter as that setting.
func (sb *Monitor) lacksRestoreCommand(ctx context.Context) bool {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	values, err := sb.DB.Settings(ctx, restored.Setting)
	return err == nil && values[restored.Setting] == ""
}

// writesWaitForThisNode reports whether the primary needs more standbys for a commit than it has without this one.
func (sb *Monitor) writesWaitForThisNode(ctx context.Context) bool {
	self, err := sb.Req.NodeName(ctx)
	if err != nil {
		return false
	}
	record, err := sb.Records.ReadBriefly(ctx)
	if err != nil || record == nil || len(record.Sync) == 0 {
		return false
	}
	rule := record.Sync[0]
	if n := len(record.Next); n > 0 { // the new primary's first monitor has not run yet
		rule = record.Next[n-1].Rule
	}
	if !rule.WaitsFor(self) {
		return false
	}
	ctx, cancel := timing.Part(ctx, timing.AnswerShare) // commits may wait until there is an answer
	defer cancel()
	scores, err := sb.Scores.Read(ctx, action.Without(action.Without(rule.Of, self), rule.Primary))
	if err != nil {
		sb.Log.Infof("it is not known whether writes wait for this standby: %v", err)
		return false
	}
	for _, s := range scores {
		if score.Ready(s) {
			rule.Need--
		}
	}
	return rule.Need > 0
}
