package storage

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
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
	"pgsqlms/internal/shell"
)

// Checker compares what consecutive monitors see of the storage.
type Checker struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	db      Postgres
	host    Host
	state   state.Section[State]
	dir     *state.Dir
	status  *nodestatus.Reporter
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
}

// New returns the Watch of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, host Host, state state.Section[State],
	dir *state.Dir, status *nodestatus.Reporter, server *server.Server, scores *score.Keeper, records *record.Keeper,
) *Checker {
	return &Checker{
		req: req, conf: conf, log: log, db: db, host: host, state: state, dir: dir, status: status, server: server,
		scores: scores, records: records,
	}
}

// State is what the monitors have seen of a primary's storage.
type State struct {
	Stall stall `json:"stall,omitzero"`
}

// CheckByStatus judges the storage of an instance that has answered. Only a primary has waiters.
func (sto *Checker) CheckByStatus(ctx context.Context, status pg.Status) error {
	return sto.judgeStorage(ctx, StorageLook{Written: status.Current.LSN, Waiters: sto.db.WithSwitches(status.Waiters)})
}

// CheckByProcesses judges it by the processes alone: clients that hang soon take all connections. A server that merely refuses the
// agent may be healthy beside one process that hangs, so there the WAL writer has to stand still, too.
func (sto *Checker) CheckByProcesses(ctx context.Context, asked error, found pg.Processes) error {
	if !sto.req.RolePromoted() || found.Postmaster == 0 {
		return nil
	}
	var look StorageLook
	switch waiters, walWriter := sto.db.Blocked(found); {
	case pg.IsTimeout(asked):
		look.Waiters = waiters
	case walWriter != 0:
		look = StorageLook{Waiters: waiters, WALWriter: walWriter}
	}
	return sto.judgeStorage(ctx, look)
}

// judgeStorage counts a look, shows a stall in the node's status, and returns the monitor's failure.
func (sto *Checker) judgeStorage(ctx context.Context, look StorageLook) error {
	s := sto.state.Get().Stall.after(look, sto.req.Interval+time.Since(sto.req.Started))
	sto.state.Update(func(m *State) { m.Stall = s })
	v := judgeStall(s, sto.req.Recurring() && s.lasts(timing.Hangs) && sto.isReplaceable())
	if v == stallFail {
		_ = sto.hungFile().Replace(s) // without it the shutdown takes its timeouts, and the node is fenced
		why := reason.StorageHangs.With(timing.Hangs.Span, s.Waiters[0].PID)
		why.Help = fmt.Sprintf("%s; then crm_resource --cleanup -r %s --node %s", reason.RepairStorageHelp, shell.Word(sto.req.Instance), shell.Word(sto.req.Node()))
		sto.status.ShowText(ctx, ocf.Explain(why))
		return why
	}
	sto.hungFile().Remove()
	if v == stallNone {
		return nil
	}
	next := fmt.Sprintf("after %s of this a standby takes over", timing.Hangs.Span)
	if v == stallEndured {
		next = "no standby can take over"
	}
	sto.status.SetStorageWarning(election.StatusStorageHangs.Text(": the primary waits for its disk and writes no WAL; "+next) + ocf.HelpMark + reason.RepairStorageHelp)
	sto.status.ShowText(ctx, "")
	return nil
}

// isReplaceable says that the last monitors found a standby to promote, and that its election would need no vote of this node.
func (sto *Checker) isReplaceable() bool {
	m := sto.scores.Last()
	if m.HadNoCandidate(sto.req.Node()) {
		return false
	}
	record, err := election.ParseRecord(sto.records.LastSeen().Record)
	return err != nil || !sto.conf.SyncGuard || !record.Synchronous() || record.SettledBy(m.Ready)
}

// IsStalled reports whether more than one monitor in a row has found the storage standing still.
func (sto *Checker) IsStalled() bool { return sto.state.Get().Stall.Looks >= 2 }
