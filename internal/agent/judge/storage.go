package judge

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// StorageChecker detects a primary whose storage hangs, and ends it without writing to that storage.
//
// Such a primary still answers the monitor, but no commit completes. Two signs together distinguish it from one that is
// idle, slow or waiting for a standby: its WAL does not grow, and the same process stays in the same wait for storage.
//
// It can be neither shut down nor restarted. So the monitor fails with a hard error, which makes Pacemaker promote
// another node, and creates the runtime file ".hung". While that file exists, later actions kill PostgreSQL instead of
// shutting it down.
type StorageChecker struct {
	action.Env
	State   state.Section[StorageState]
	Dir     *state.Dir
	Status  *nodestatus.Reporter
	Server  *server.Server
	Scores  *score.Scorer
	Records *record.Recorder
}

// StorageState is the stall that the last monitors have seen, if any.
type StorageState struct {
	Stall stall `json:"stall,omitzero"`
}

// CheckByStatus returns an error if the storage of an instance that has answered hangs. Only a primary's status has
// waiters.
func (c *StorageChecker) CheckByStatus(ctx context.Context, status query.Status) error {
	return c.check(ctx, sample{Written: status.Current.LSN, Waiters: c.DB.WithSwitches(status.Waiters)})
}

// CheckByProcesses is CheckByStatus for an instance whose query has failed with queryErr: hanging clients soon take all
// connections. A server that only refuses the agent may be healthy apart from one process, so then the WAL writer must
// stand still, too.
func (c *StorageChecker) CheckByProcesses(ctx context.Context, queryErr error, found pg.Processes) error {
	if !c.Req.RolePromoted() || found.Postmaster == 0 {
		return nil
	}
	var now sample
	switch waiters, walWriter := c.DB.Blocked(found); {
	case query.IsTimeout(queryErr):
		now.Waiters = waiters
	case walWriter != 0:
		now = sample{Waiters: waiters, WALWriter: walWriter}
	}
	return c.check(ctx, now)
}

// check adds a sample, shows a stall in the node's status, and returns an error if the monitor has to fail.
func (c *StorageChecker) check(ctx context.Context, now sample) error {
	s := c.State.Get().Stall.after(now, c.Req.Interval+time.Since(c.Req.Started))
	c.State.Update(func(st *StorageState) { st.Stall = s })
	v := judgeStall(s, c.Req.Recurring() && s.lasts(timing.Hangs) && c.isReplaceable())
	if v == stallFail {
		_ = c.hungFile().Replace(s) // without the file, the shutdown runs into its timeouts and the node is fenced
		why := reason.StorageHangs.With(timing.Hangs.Span, s.Waiters[0].PID)
		c.Status.ShowText(ctx, c.Req.Explain(why))
		return why
	}
	c.ForgetHang()
	if v == stallNone {
		return nil
	}
	next := fmt.Sprintf("after %s of this a standby takes over", timing.Hangs.Span)
	if v == stallTolerate {
		next = "no standby can take over"
	}
	text := election.StatusStorageHangs.Text(": the primary waits for its disk and writes no WAL; " + next)
	c.Status.SetStorageWarning(text + ocf.HelpMark + reason.RepairStorageHelp)
	c.Status.ShowText(ctx, "")
	return nil
}

// isReplaceable reports whether the last monitors found a standby that could be elected without this node's vote.
func (c *StorageChecker) isReplaceable() bool {
	scores := c.Scores.Last()
	if scores.HadNoCandidate(c.Req.Node()) {
		return false
	}
	record, err := election.ParseRecord(c.Records.LastSeen().Record)
	return err != nil || record.Forecast(c.Conf.SyncGuard, scores.Ready, c.Conf.SyncOutsiders) != election.WouldWait
}

// IsStalled reports whether at least two consecutive monitors have found no progress.
func (c *StorageChecker) IsStalled() bool { return c.State.Get().Stall.Samples >= 2 }
