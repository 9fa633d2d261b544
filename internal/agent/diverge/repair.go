package diverge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/background"
	"pgsqlms/metadata"
)

// A standby that has diverged, or needs WAL that the primary has removed, can never follow again. If the parameter repair allows it,
// the action that finds this starts a background process that does what `pgsqlms rejoin` does. Pacemaker stops the instance in the
// meantime, so no later action could start it.

// repairInterval is the time between two repairs of a standby that lacks WAL. The previous process may have given up.
const repairInterval = time.Hour

// cibShare is the share of a probe's time for reading the CIB on a node that has just booted.
const cibShare = 1.0 / 3

// startRepair starts the repair process, unless it is running.
func (j *Judge) startRepair(ctx context.Context) {
	if j.conf.Repair == metadata.RepairOff || j.req.Node() == "" { // the action is run by hand
		return
	}
	if err := j.launcher.Start(ctx, background.RepairStandby); err != nil {
		j.log.Infof("the data of this node are not repaired: %v", err)
	}
}

// AfterFailedStart starts the repair process, which has the start repeated if the data need no repair. One failed start bans the node.
func (j *Judge) AfterFailedStart(ctx context.Context) {
	ctx, cancel := j.req.FinalContext(ctx)
	defer cancel()
	j.startRepair(ctx)
}

// RepairLost starts a repair of a standby whose next WAL is neither on the primary nor in an archive, at most once in repairInterval.
func (j *Judge) RepairLost(ctx context.Context) {
	st := j.state.Get()
	if j.conf.Repair == metadata.RepairOff || system.Within(j.host, st.RepairBegun, repairInterval) {
		return
	}
	j.state.Update(func(st *State) { st.RepairBegun = j.host.Now() })
	j.startRepair(ctx)
}

// ResumeRepair restarts a repair that was interrupted, by a power loss for example. That leaves a constraint, or a directory that
// prevents a start, or a copy of the data that only the repair process removes.
// It acts only in a probe, the only action on a node that the constraint bans.
func (j *Judge) ResumeRepair(ctx context.Context) {
	if j.conf.Repair == metadata.RepairOff || !j.req.Probe() {
		return
	}
	if found, err := j.db.UnfinishedRejoin(); err == nil && found != "" || j.db.HasWayBack() {
		j.startRepair(ctx)
		return
	}
	bounded, cancel := timing.Part(ctx, cibShare)
	defer cancel()
	cib, err := j.crm.CIB(bounded)
	if err != nil {
		j.log.Infof("it is not known whether a repair of this node was interrupted: %v", err) // the other nodes ask for another probe
		return
	}
	if r, found := cib.Resource(j.req.Instance); found && cib.HasRejoin(r.Clone, j.req.Node()) {
		j.startRepair(ctx)
	}
}
