package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// returnWait is what PostgreSQL gets to be back after somebody has shut it down, as an upgrade of its package does for a
// restart. Without it, a monitor that comes into that moment has Pacemaker stop and start it once more.
const returnWait = 3 * time.Second

// IsBeingRestarted says whether a server that could not be asked is between an end and a beginning, for which pg_control says
// that it is shut down: its postmaster is there and does not listen, or a recurring monitor finds that it has removed its file.
// One that gives up by itself, as with restart_after_crash=off, removes that, too, and has not shut down.
func (jd *Judge) IsBeingRestarted(s Observation) bool {
	if s.processes.Postmaster != 0 {
		status := jd.db.PostmasterStatus()
		return !s.processes.Stopped && !pg.IsStartingUp(s.queryErr) && !pg.IsTimeout(s.queryErr) && status != pg.StatusReady && status != pg.StatusStandby
	}
	if locked, err := jd.db.HasPidFile(); !s.recurring || err != nil || locked || s.processes.Running() {
		return false
	}
	return s.controlErr == nil && (s.control.State == pg.StateShutDown || s.control.State == pg.StateShutDownRecovery) ||
		jd.db.PostmasterStatus() != pg.StatusNone // it is back already
}

// AwaitReturn waits until PostgreSQL is there again.
func (jd *Judge) AwaitReturn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, returnWait)
	defer cancel()
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		status := jd.db.PostmasterStatus()
		return status == pg.StatusReady || status == pg.StatusStandby, nil
	})
}
