package judge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// restartTimeout is how long PostgreSQL gets to come back after it was shut down outside the cluster, as by a package
// upgrade. Without this wait, a monitor at that moment would make Pacemaker stop and start it once more.
const restartTimeout = 3 * time.Second

// IsBeingRestarted reports whether the server may be in the middle of an external restart: its postmaster exists but
// does not listen, or a recurring monitor finds postmaster.pid removed after a clean shutdown. A postmaster that gives
// up, as with restart_after_crash=off, removes that file too, but then pg_control does not show a shutdown.
func (dc *Decider) IsBeingRestarted(o Observation) bool {
	if o.processes.Postmaster != 0 {
		status := dc.DB.PostmasterStatus()
		return !o.processes.Stopped && !o.probesRejoin() && !query.IsStartingUp(o.queryErr) &&
			!query.IsTimeout(o.queryErr) &&
			status != pg.StatusReady && status != pg.StatusStandby
	}
	hasPidFile, err := dc.DB.HasPidFile()
	if !o.recurring || err != nil || o.processes.Running() {
		return false
	}
	if hasPidFile { // that of a dead postmaster, or of one that has started since the processes were listed
		now, err := dc.DB.Processes()
		return err == nil && now.Postmaster != 0
	}
	return o.controlErr == nil &&
		(o.control.State == datadir.StateShutDown || o.control.State == datadir.StateShutDownRecovery) ||
		dc.DB.PostmasterStatus() != pg.StatusNone // it is back already
}

// AwaitReturn waits until PostgreSQL accepts connections again, for restartTimeout at most.
func (dc *Decider) AwaitReturn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		status := dc.DB.PostmasterStatus()
		return status == pg.StatusReady || status == pg.StatusStandby, nil
	})
}
