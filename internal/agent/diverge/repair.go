package diverge

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
)

// A standby that has diverged, or needs WAL that the primary has removed, can never follow again. If the parameter
// repair allows it, a background process then runs the code of `pgsqlms rejoin`, so that both have the same checks. The
// action that finds the problem must start that process, because Pacemaker runs no later action on a stopped instance.

// repairInterval is the time between two repairs of a standby that lacks WAL. The previous process may have given up.
const repairInterval = time.Hour

// cibShare is the share of a probe's time for reading the CIB on a node that has just booted.
const cibShare = 1.0 / 3

// startRepair starts the repair process, unless it is running.
func (d *Detector) startRepair(ctx context.Context) {
	if d.Conf.Repair == metadata.RepairOff || d.Req.Node() == "" { // an action that is run by hand has no node
		return
	}
	if err := d.Launcher.Start(ctx, background.RepairStandby); err != nil {
		d.Log.Infof("the data of this node are not repaired: %v", err)
	}
}

// AfterFailedStart starts the repair process, which has the start repeated if the data need no repair. One failed start
// bans the node, and Pacemaker runs no action on a banned node. So the process clears the failures when a start may
// succeed.
//
// Pacemaker's failure-timeout is no alternative. It would need a change of existing clusters, would not lift the
// constraint of a rejoin, and would start a diverged node again and again.
func (d *Detector) AfterFailedStart(ctx context.Context) {
	ctx, cancel := d.Req.FinalContext(ctx)
	defer cancel()
	d.startRepair(ctx)
}

// AfterStop starts the repair process if failures ban this node, and no primary is left. For example, n2 is off, and
// the start of n1 is killed. No agent runs anywhere then that could have the start repeated.
func (d *Detector) AfterStop(ctx context.Context) {
	notify, self := d.Req.Notify, d.Req.Node()
	continues := len(d.Req.PrimariesAfterwards()) > 0 || slices.Contains(notify.Start, self)
	if d.Conf.Repair == metadata.RepairOff || !notify.Present() || continues {
		return
	}
	if s, err := d.CRM.State(ctx); err == nil && s.IsBannedByFailures(d.Req.Instance, self) {
		d.startRepair(ctx)
	}
}

// RepairLost starts a repair of a standby whose next WAL is neither on the primary nor in an archive, at most once in
// repairInterval.
func (d *Detector) RepairLost(ctx context.Context) {
	begun := func(st *State) *time.Time { return &st.RepairBegun }
	if d.Conf.Repair != metadata.RepairOff && d.State.Due(d.Host, repairInterval, begun) {
		d.startRepair(ctx)
	}
}

// ResumeRepair restarts a repair that was interrupted, by a power loss for example. That leaves a constraint, or a
// directory that prevents a start, or a copy of the data that only the repair process removes. It acts only in a probe,
// the only action on a node that the constraint bans.
//
// Example: n3 loses power during its repair. After the boot, the repair's constraint still bans n3, and no process is
// left that would remove the constraint.
func (d *Detector) ResumeRepair(ctx context.Context) {
	if d.Conf.Repair == metadata.RepairOff || !d.Req.Probe() {
		return
	}
	found, err := d.DB.UnfinishedRejoin()
	isUnfinished := err == nil && found != ""
	if isUnfinished || d.DB.HasSafetyCopy() {
		d.startRepair(ctx)
		return
	}
	bounded, cancel := timing.Part(ctx, cibShare)
	defer cancel()
	cib, err := d.CRM.CIB(bounded)
	if err != nil {
		// The other nodes ask for another probe.
		d.Log.Infof("it is not known whether a repair of this node was interrupted: %v", err)
		return
	}
	if r, found := cib.Resource(d.Req.Instance); found && cib.AwaitsRepair(r.Clone, d.Req.Node()) {
		d.startRepair(ctx)
	}
}
