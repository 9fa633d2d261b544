package diverge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/system"
	"pgsqlms/metadata"
)

// A standby that has diverged, or lacks WAL that the primary has removed, can never follow again. Where the parameter
// repair allows it, whichever action finds that leaves a process that does what `pgsqlms rejoin` does. Pacemaker stops the
// instance meanwhile, so no later action would come by.

// lostAgain is how long after one such process the monitors of a lost standby start another one: the last one may have
// given up.
const lostAgain = time.Hour

// repairLater starts that process, unless there is one.
func (dv *Judge) repairLater(ctx context.Context) {
	if dv.conf.Repair == metadata.RepairOff || dv.req.Node() == "" { // a person runs the action
		return
	}
	if err := dv.launcher.Start(ctx, background.RepairStandby); err != nil {
		dv.log.Infof("the data of this node are not repaired: %v", err)
	}
}

// RepairLost is for the monitor of a standby whose next WAL the primary has removed, and which no archive helps.
func (dv *Judge) RepairLost(ctx context.Context) {
	m := dv.state.Get()
	if dv.conf.Repair == metadata.RepairOff || system.Within(dv.host, m.RepairBegun, lostAgain) {
		return
	}
	dv.state.Update(func(m *State) { m.RepairBegun = dv.host.Now() })
	dv.repairLater(ctx)
}

// ResumeRepair is for a probe, the only action on a node that the constraint of a repair bans. A repair that was interrupted, as
// by a loss of power, has left that constraint, or a directory that keeps the instance from being started.
func (dv *Judge) ResumeRepair(ctx context.Context) {
	if dv.conf.Repair == metadata.RepairOff || !dv.req.Probe() {
		return
	}
	if found, err := dv.db.UnfinishedRejoin(); err == nil && found != "" {
		dv.repairLater(ctx)
		return
	}
	bounded, cancel := context.WithTimeout(ctx, banWait)
	defer cancel()
	cib, err := dv.crm.CIB(bounded)
	if err != nil {
		dv.log.Infof("it is not known whether a repair of this node was interrupted: %v", err)
		return
	}
	if r, found := cib.Resource(dv.req.Instance); found && cib.HasRejoin(r.Clone, dv.req.Node()) {
		dv.repairLater(ctx)
	}
}

// banWait is for the CIB on a node that has just booted, and leaves a probe most of its timeout.
const banWait = 3 * time.Second

// State is what is remembered of repairs.
type State struct {
	RepairBegun time.Time `json:"repairBegun,omitzero"` // when a process was last started to repair a lost standby
}
