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

// banWait is for the CIB on a node that has just booted, and leaves a probe most of its timeout.
const banWait = 3 * time.Second

// repairLater starts that process, unless there is one.
func (j *Judge) repairLater(ctx context.Context) {
	if j.conf.Repair == metadata.RepairOff || j.req.Node() == "" { // a person runs the action
		return
	}
	if err := j.launcher.Start(ctx, background.RepairStandby); err != nil {
		j.log.Infof("the data of this node are not repaired: %v", err)
	}
}

// RepairLost is for the monitor of a standby whose next WAL the primary has removed, and which no archive helps.
func (j *Judge) RepairLost(ctx context.Context) {
	m := j.state.Get()
	if j.conf.Repair == metadata.RepairOff || system.Within(j.host, m.RepairBegun, lostAgain) {
		return
	}
	j.state.Update(func(m *State) { m.RepairBegun = j.host.Now() })
	j.repairLater(ctx)
}

// ResumeRepair is for a probe, the only action on a node that the constraint of a repair bans. A repair that was interrupted, as
// by a loss of power, has left that constraint, or a directory that keeps the instance from being started.
func (j *Judge) ResumeRepair(ctx context.Context) {
	if j.conf.Repair == metadata.RepairOff || !j.req.Probe() {
		return
	}
	if found, err := j.db.UnfinishedRejoin(); err == nil && found != "" {
		j.repairLater(ctx)
		return
	}
	bounded, cancel := context.WithTimeout(ctx, banWait)
	defer cancel()
	cib, err := j.crm.CIB(bounded)
	if err != nil {
		j.log.Infof("it is not known whether a repair of this node was interrupted: %v", err)
		return
	}
	if r, found := cib.Resource(j.req.Instance); found && cib.HasRejoin(r.Clone, j.req.Node()) {
		j.repairLater(ctx)
	}
}
