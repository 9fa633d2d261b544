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

func (a *agent) hungFile() file { return a.file(".hung") }

// storageHung says that a monitor has failed for the storage, and that no server has run well here since.
func (a *agent) storageHung() bool {
	_, err := a.host.Stat(a.hungFile().path)
	return err == nil
}

// storageHeard judges the storage of an instance that has answered. Only a primary has waiters.
func (a *agent) storageHeard(ctx context.Context, status pg.Status) error {
	return a.judgeStorage(ctx, storageLook{Written: status.Current.LSN, Waiters: a.db.WithSwitches(status.Waiters)})
}

// storageUnheard judges it by the processes alone: clients that hang soon take all connections. A server that merely refuses the
// agent may be healthy beside one process that hangs, so there the WAL writer has to stand still, too.
func (a *agent) storageUnheard(ctx context.Context, asked error, found pg.Processes) error {
	if !a.req.RolePromoted() || found.Postmaster == 0 {
		return nil
	}
	var look storageLook
	switch waiters, walWriter := a.db.Blocked(found); {
	case pg.IsTimeout(asked):
		look.Waiters = waiters
	case walWriter != 0:
		look = storageLook{Waiters: waiters, WALWriter: walWriter}
	}
	return a.judgeStorage(ctx, look)
}

// judgeStorage counts a look, shows a stall in the node's status, and returns the monitor's failure.
func (a *agent) judgeStorage(ctx context.Context, look storageLook) error {
	s := a.remembered().Stall.after(look, a.req.Interval+time.Since(a.req.Started))
	a.remember(func(m *memory) { m.Stall = s })
	v := judgeStall(s, a.req.Recurring() && s.lasts(hangs) && a.isReplaceable())
	if v == stallFail {
		_ = a.hungFile().replace(s) // without it the shutdown takes its timeouts, and the node is fenced
		why := reasonStorage.With(hangs.span, s.Waiters[0].PID)
		why.Help = fmt.Sprintf("%s; then crm_resource --cleanup -r %s --node %s", repairStorage, shell.Word(a.req.Instance), shell.Word(a.req.Node()))
		a.trouble(ctx, ocf.Explain(why))
		return why
	}
	a.hungFile().remove()
	if v == stallNone {
		return nil
	}
	next := fmt.Sprintf("after %s of this a standby takes over", hangs.span)
	if v == stallEndured {
		next = "no standby can take over"
	}
	a.setStalled(election.StatusStorageHangs.Text(": the primary waits for its disk and writes no WAL; "+next) + ocf.HelpMark + repairStorage)
	a.trouble(ctx, "")
	return nil
}

const repairStorage = "repair the storage (dmesg, multipath -ll), or thaw it (fsfreeze -u)"

// isReplaceable says that the last monitors found a standby to promote, and that its election would need no vote of this node.
func (a *agent) isReplaceable() bool {
	m := a.lastScores()
	if m.nobodyFollowed(a.req.Node()) {
		return false
	}
	record, err := election.ParseRecord(a.lastSeen().Record)
	return err != nil || !a.conf.SyncGuard || !record.Synchronous() || record.SettledBy(m.Ready)
}

// killedRemain returns what is left of a killed server while its storage still hangs. It does not run, and keeps another from starting.
func (a *agent) killedRemain() (pg.Processes, bool) {
	if !a.storageHung() {
		return pg.Processes{}, false
	}
	found, err := a.db.Processes()
	return found, err == nil && a.db.OnlyKilled(found)
}

// refuseHung is for a start.
func (a *agent) refuseHung() error {
	if found, remain := a.killedRemain(); remain {
		return reasonStorageStill.With(left(found))
	}
	a.hungFile().remove()
	return nil
}

// killHung ends the server as a crash would. Any shutdown would wait for the storage.
func (a *agent) killHung(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, killWait)
	defer cancel()
	err := poll(ctx, pollEvery, func() (bool, error) {
		found, err := a.db.Processes()
		switch {
		case err != nil:
			return false, err
		case !found.Running():
			return true, nil
		case a.db.OnlyKilled(found):
			a.log.Warnf("PostgreSQL is killed, and these end only when its storage answers: %s", left(found))
			return true, nil
		}
		return false, a.db.KillAll(found)
	})
	if err != nil {
		return a.notDown()
	}
	return nil
}

// demoteHung leaves no standby. If no stop follows, it fails, so that one does.
func (a *agent) demoteHung(ctx context.Context) (ocf.ExitCode, error) {
	err := sideBySide(func() { a.forgetEnd(ctx) }, func() error { return a.killHung(ctx) })
	switch {
	case err != nil:
		return refuse(err)
	case !a.stoppedNext():
		return refuse(reasonStorageStill.With("it was killed"))
	}
	return ocf.Success, nil
}

func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.killHung(ctx); err != nil {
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
func (a *agent) isStalled() bool { return a.remembered().Stall.Looks >= 2 }
