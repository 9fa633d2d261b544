package agent

import (
	"context"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// returnWait is what PostgreSQL gets to be back after somebody has shut it down, as an upgrade of its package does for a
// restart. Without it, a monitor that comes into that moment has Pacemaker stop and start it once more.
const returnWait = 3 * time.Second

// monitorNoAnswer is for an instance that could not be asked. found is findProcesses's. One that somebody restarts at this moment is asked once
// more.
func (a *agent) monitorNoAnswer(ctx context.Context, asked error, found pg.Processes) (ocf.ExitCode, error) {
	s := a.judge.examine(asked, found)
	if !a.judge.isBeingRestarted(s) {
		return a.unanswered(ctx, s)
	}
	a.judge.awaitReturn(ctx)
	found, err := a.db.Processes()
	if err != nil {
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	}
	if found.Postmaster != 0 {
		status, err := a.server.awaitStatus(ctx)
		if err == nil {
			return a.monitorUp(ctx, status)
		}
		asked = err
	}
	return a.unanswered(ctx, a.judge.examine(asked, found))
}

// isBeingRestarted says whether a server that could not be asked is between an end and a beginning, for which pg_control says
// that it is shut down: its postmaster is there and does not listen, or a recurring monitor finds that it has removed its file.
// One that gives up by itself, as with restart_after_crash=off, removes that, too, and has not shut down.
func (jd *monitorJudge) isBeingRestarted(s observation) bool {
	if s.processes.Postmaster != 0 {
		status := jd.db.PostmasterStatus()
		return !s.processes.Stopped && !pg.IsStartingUp(s.asked) && !pg.IsTimeout(s.asked) && status != pg.StatusReady && status != pg.StatusStandby
	}
	if locked, err := jd.db.HasLock(); !s.recurring || err != nil || locked || s.processes.Running() {
		return false
	}
	return s.controlErr == nil && (s.control.State == pg.StateShutDown || s.control.State == pg.StateShutDownRecovery) ||
		jd.db.PostmasterStatus() != pg.StatusNone // it is back already
}

// awaitReturn waits until PostgreSQL is there again.
func (jd *monitorJudge) awaitReturn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, returnWait)
	defer cancel()
	_ = poll(ctx, pollInterval, func() (bool, error) {
		status := jd.db.PostmasterStatus()
		return status == pg.StatusReady || status == pg.StatusStandby, nil
	})
}
