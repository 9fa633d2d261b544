package agent

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
)

// A primary whose storage hangs (stall.go) cannot be shut down, nor started again. So its monitor fails with a hard error, for which
// Pacemaker promotes another node, and leaves a file. With that file, the actions that follow kill PostgreSQL and write nothing
// to its storage.

// killWait is what killed processes get to end, or to be found in state D.
const killWait = 10 * time.Second

func (sto *storageWatch) hungFile() file { return sto.dir.file(".hung") }

// hasHung says that a monitor has failed for the storage, and that no server has run well here since.
func (sto *storageWatch) hasHung() bool {
	_, err := sto.host.Stat(sto.hungFile().path)
	return err == nil
}

// judgeByStatus judges the storage of an instance that has answered. Only a primary has waiters.
func (sto *storageWatch) judgeByStatus(ctx context.Context, status pg.Status) error {
	return sto.judgeStorage(ctx, storageLook{Written: status.Current.LSN, Waiters: sto.db.WithSwitches(status.Waiters)})
}

// judgeByProcesses judges it by the processes alone: clients that hang soon take all connections. A server that merely refuses the
// agent may be healthy beside one process that hangs, so there the WAL writer has to stand still, too.
func (sto *storageWatch) judgeByProcesses(ctx context.Context, asked error, found pg.Processes) error {
	if !sto.req.RolePromoted() || found.Postmaster == 0 {
		return nil
	}
	var look storageLook
	switch waiters, walWriter := sto.db.Blocked(found); {
	case pg.IsTimeout(asked):
		look.Waiters = waiters
	case walWriter != 0:
		look = storageLook{Waiters: waiters, WALWriter: walWriter}
	}
	return sto.judgeStorage(ctx, look)
}

// judgeStorage counts a look, shows a stall in the node's status, and returns the monitor's failure.
func (sto *storageWatch) judgeStorage(ctx context.Context, look storageLook) error {
	s := sto.state.get().Stall.after(look, sto.req.Interval+time.Since(sto.req.Started))
	sto.state.update(func(m *storageState) { m.Stall = s })
	v := judgeStall(s, sto.req.Recurring() && s.lasts(hangs) && sto.isReplaceable())
	if v == stallFail {
		_ = sto.hungFile().replace(s) // without it the shutdown takes its timeouts, and the node is fenced
		why := reasonStorage.With(hangs.span, s.Waiters[0].PID)
		why.Help = fmt.Sprintf("%s; then crm_resource --cleanup -r %s --node %s", repairStorage, shell.Word(sto.req.Instance), shell.Word(sto.req.Node()))
		sto.status.showText(ctx, ocf.Explain(why))
		return why
	}
	sto.hungFile().remove()
	if v == stallNone {
		return nil
	}
	next := fmt.Sprintf("after %s of this a standby takes over", hangs.span)
	if v == stallEndured {
		next = "no standby can take over"
	}
	sto.status.setStorageWarning(election.StatusStorageHangs.Text(": the primary waits for its disk and writes no WAL; "+next) + ocf.HelpMark + repairStorage)
	sto.status.showText(ctx, "")
	return nil
}

const repairStorage = "repair the storage (dmesg, multipath -ll), or thaw it (fsfreeze -u)"

// isReplaceable says that the last monitors found a standby to promote, and that its election would need no vote of this node.
func (sto *storageWatch) isReplaceable() bool {
	m := sto.scores.last()
	if m.nobodyFollowed(sto.req.Node()) {
		return false
	}
	record, err := election.ParseRecord(sto.records.lastSeen().Record)
	return err != nil || !sto.conf.SyncGuard || !record.Synchronous() || record.SettledBy(m.Ready)
}

// killedRemain returns what is left of a killed server while its storage still hangs. It does not run, and keeps another from starting.
func (sto *storageWatch) killedRemain() (pg.Processes, bool) {
	if !sto.hasHung() {
		return pg.Processes{}, false
	}
	found, err := sto.db.Processes()
	return found, err == nil && sto.db.OnlyKilled(found)
}

// refuseHung is for a start.
func (sto *storageWatch) refuseHung() error {
	if found, remain := sto.killedRemain(); remain {
		return reasonStorageStill.With(describeProcesses(found))
	}
	sto.hungFile().remove()
	return nil
}

// kill ends the server as a crash would. Any shutdown would wait for the storage.
func (sto *storageWatch) kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, killWait)
	defer cancel()
	err := poll(ctx, pollInterval, func() (bool, error) {
		found, err := sto.db.Processes()
		switch {
		case err != nil:
			return false, err
		case !found.Running():
			return true, nil
		case sto.db.OnlyKilled(found):
			sto.log.Warnf("PostgreSQL is killed, and these end only when its storage answers: %s", describeProcesses(found))
			return true, nil
		}
		return false, sto.db.KillAll(found)
	})
	if err != nil {
		return sto.server.checkDown()
	}
	return nil
}

// demoteHung leaves no standby. If no stop follows, it fails, so that one does.
func (a *agent) demoteHung(ctx context.Context) (ocf.ExitCode, error) {
	err := sideBySide(func() { a.ballots.clearShutdownLSN(ctx) }, func() error { return a.storage.kill(ctx) })
	switch {
	case err != nil:
		return refuse(err)
	case !a.req.stoppedNext():
		return refuse(reasonStorageStill.With("it was killed"))
	}
	return ocf.Success, nil
}

func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.storage.kill(ctx); err != nil {
		return refuse(err)
	}
	a.retire(ctx)
	return ocf.Success, nil
}

// storageState is what the monitors have seen of a primary's storage.
type storageState struct {
	Stall stall `json:"stall,omitzero"`
}

// isStalled reports whether more than one monitor in a row has found the storage standing still.
func (sto *storageWatch) isStalled() bool { return sto.state.get().Stall.Looks >= 2 }
