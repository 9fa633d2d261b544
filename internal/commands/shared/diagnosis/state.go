package diagnosis

import (
	"errors"
	"maps"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// lookAtNodes fills d.Nodes with the cluster nodes, and with the remote nodes that have a running or failed instance.
// A removed node is among them only while Pacemaker waits for its fencing.
func (d *Diagnosis) lookAtNodes() {
	names := d.NodeNames()
	for _, node := range d.State.Nodes {
		placed, found := d.State.On(d.Resource.Name, node.Name)
		hasInstance := found && placed.Role != crm.RoleStopped || d.hasFailed(node.Name)
		if node.Remote && hasInstance || node.Unclean && d.CIB.IsRemoved(node.Name) {
			names = append(names, node.Name)
		}
	}
	d.Topology = d.ReadTopology()
	for _, name := range names {
		d.Nodes = append(d.Nodes, d.lookAt(name))
	}
}

// lookAt determines the role and state of the instance on a node, from the most reliable source for each.
func (d *Diagnosis) lookAt(name string) Node {
	v := Node{Name: name, Here: name == d.Node, status: d.StatusOf(name).Text, report: d.ReportOf(name)}
	v.member, _ = d.State.Node(name)
	v.instance, v.runs = d.State.On(d.Resource.Name, name)
	v.runs = v.runs && v.instance.Role != crm.RoleStopped
	v.wantedUpstream = d.wantedUpstream(name)
	upstream := ""
	if !d.IsGone(name) {
		v.replication, upstream = d.replicationOf(name)
	}
	v.Role, v.State = d.roleOf(&v), d.stateOf(&v)
	away := v.member.Unclean || v.State == StateOffline || v.member.Pending && v.State == StateJoining
	v.present = !d.Live() || !away
	d.position(&v)
	if v.Role == RoleStandby {
		v.Upstream = upstream
		if upstream == "" && v.report != nil && v.report.Receiver != nil {
			v.Upstream = v.report.Receiver.Host
		}
		if v.replication != nil {
			v.Sync = v.replication.SyncState
		}
	}
	if v.Asked = v.report != nil; v.Asked {
		v.PendingRestart = append([]string{}, v.report.PendingRestart...)
		if v.report.Archived != nil {
			seconds := v.report.Archived.Seconds()
			v.ArchivedSeconds = &seconds
		}
	}
	d.score(&v)
	d.describe(&v)
	return v
}

// Live reports whether Pacemaker has answered.
func (d *Diagnosis) Live() bool { return d.StateErr == nil }

// InMaintenanceMode reports whether the whole cluster is in maintenance mode.
func (d *Diagnosis) InMaintenanceMode() bool {
	return d.State.Maintenance || ocf.IsTrue(d.CIB.Properties["maintenance-mode"])
}

// streamsUnseen reports whether a standby says that it streams, and neither the primary nor any standby has a
// connection from it. It is false if one of them could not be queried, since that one may be the upstream.
func (d *Diagnosis) streamsUnseen(v *Node) bool {
	if d.upstream == nil || d.upstream.UnprivilegedRole != "" || d.Primary == "" || v.replication != nil ||
		v.report.Receiver == nil || v.report.Receiver.Status != "streaming" || receiverHangs(v.report) {
		return false
	}
	for _, name := range d.NodeNames() {
		placed, runs := d.State.On(d.Resource.Name, name)
		if r := d.ReportOf(name); (r == nil || r.UnprivilegedRole != "") &&
			(!d.Live() || runs && placed.Role != crm.RoleStopped) {
			return false
		}
	}
	return true
}

// longSilence is the longest that a healthy server sends nothing: half the default of wal_sender_timeout, after which
// it sends a keepalive.
const longSilence = 30 * time.Second

// receiverHangs reports whether a standby's WAL receiver has stopped receiving, whatever status it shows: it hangs, or
// its connection is dead.
func receiverHangs(r *query.Report) bool {
	return r.Receiver != nil && r.Receiver.Silent != nil && *r.Receiver.Silent > longSilence+survey.LookWait
}

// streamingState returns a standby's state from its own report. Only its upstream's row shows whether it is still
// catching up.
func streamingState(r *query.Report, row *query.StandbyReport) State {
	switch {
	case r.UnprivilegedRole != "" && row == nil:
		return StateUnknown
	case r.UnprivilegedRole == "" && (r.Receiver == nil || r.Receiver.Status != "streaming"),
		row == nil && receiverHangs(r):
		return StateNotStreaming
	case row != nil && row.State != "":
		return connectionState(row.State)
	}
	return StateStreaming
}

func connectionState(s string) State {
	switch s {
	case "streaming":
		return StateStreaming
	case "catchup":
		return StateCatchingUp
	}
	return State(s)
}

// localState returns the state of this node's instance when it did not answer, from its processes and pg_control.
func (d *Diagnosis) localState(v *Node) State {
	switch {
	case query.IsStartingUp(d.Local.Err), v.isBeingStarted() && query.IsRefused(d.Local.Err):
		return StateStarting
	case d.ProcessesErr != nil || errors.Is(d.Local.Err, survey.ErrNotAsked) || d.isUnopened():
		return StateUnknown
	case d.Processes.Running():
		return StateSilent
	case d.ControlErr == nil &&
		(d.Control.State == datadir.StateShutDown || d.Control.State == datadir.StateShutDownRecovery):
		return StateStopped
	case d.ControlErr == nil:
		return StateCrashed
	}
	return StateStopped
}

// position fills in the instance's WAL position and lag.
func (d *Diagnosis) position(v *Node) {
	at, replayed := d.positionOf(v)
	v.Timeline = at.Timeline
	if v.report != nil && v.report.InRecovery &&
		(v.report.Receiver == nil || v.report.Receiver.Status != "streaming") && v.replication == nil {
		v.Timeline = 0 // the timeline in pg_control is that of its last restartpoint
	}
	if at.LSN != 0 {
		v.LSN, v.End = at.LSN.String(), at.LSN
	}
	if v.Role != RoleStandby || at.LSN == 0 {
		return
	}
	if replayed != 0 {
		v.ToReplayBytes = lagOf(at.LSN, replayed)
	}
	if d.upstream != nil && v.State != stateDiverged && v.State != StateFollowsAnother && !d.IsPastSite(v.Name) {
		v.LagBytes = lagOf(d.upstream.End.LSN, at.LSN)
	}
	v.BehindSeconds = d.behindSeconds(v)
}

// positionOf returns the instance's end of WAL and its replay position.
func (d *Diagnosis) positionOf(v *Node) (at wal.Position, replayed wal.LSN) {
	if v.report != nil {
		at, replayed = v.report.End, v.report.Replay
	}
	if v.replication == nil || v.Role != RoleStandby {
		return at, replayed
	}
	// Prefer the primary's view, which was taken together with the primary's own position.
	if v.replication.Flush != nil {
		at.LSN = *v.replication.Flush
	}
	if v.replication.Replay != nil {
		replayed = *v.replication.Replay
	}
	if at.Timeline == 0 && v.replication.State == "streaming" && d.upstream != nil {
		at.Timeline = d.upstream.End.Timeline // it could not stream any other timeline
	}
	return at, replayed
}

// behindSeconds returns the age of the newest commit that a reader sees, as measured by the primary if possible.
func (d *Diagnosis) behindSeconds(v *Node) *float64 {
	seconds := func(d time.Duration) *float64 { s := d.Seconds(); return &s }
	switch {
	case v.replication != nil && v.replication.Replay != nil && d.upstream != nil &&
		*v.replication.Replay >= d.upstream.End.LSN:
		return seconds(0)
	case v.replication != nil && v.replication.ReplayLag != nil: // in a cascade, since its upstream's receipt
		return seconds(*v.replication.ReplayLag)
	case v.report == nil || v.report.Behind == nil:
		return nil
	case v.replication != nil, d.upstream != nil && v.report.Replay >= d.upstream.End.LSN:
		return seconds(*v.report.Behind)
	}
	return nil // it has replayed all it has, which says nothing of what it lacks
}

func (d *Diagnosis) score(v *Node) {
	if d.FromDisk {
		return
	}
	v.ScoreKnown = true
	if score, ok := d.CIB.Score(v.Name, d.Resource.Name); ok {
		v.Score = &score
	}
}

// roleOf returns the role from the instance's own report, else from its upstream's pg_stat_replication, else from
// Pacemaker.
func (d *Diagnosis) roleOf(v *Node) Role {
	switch {
	case v.report != nil && v.report.InRecovery:
		return RoleStandby
	case v.report != nil:
		return RolePrimary
	case v.replication != nil && v.Name != d.Primary:
		return RoleStandby
	case v.member.Unclean:
		return RoleNone // nobody can tell whether it still runs
	case v.runs && v.instance.Role == crm.RolePromoted:
		return RolePrimary
	case v.runs && v.instance.Role == crm.RoleUnpromoted:
		return RoleStandby
	}
	return RoleNone
}

// stateOf returns the state from the instance's own report, else from its upstream's, else from local inspection, else
// from Pacemaker.
func (d *Diagnosis) stateOf(v *Node) State {
	switch {
	case v.report != nil && !v.report.InRecovery:
		return StateRunning
	case election.StatusCodeOf(v.status) == election.StatusDiverged:
		return stateDiverged
	case v.report != nil && d.streamsUnseen(v):
		if d.IsOwnHost(v.report.Receiver.Host) {
			// its connection leads to a lost primary, or is newer than the primary's answer
			return StateNotStreaming
		}
		return StateFollowsAnother
	case v.report != nil:
		return streamingState(v.report, v.replication)
	case v.replication != nil && v.replication.State != "":
		return connectionState(v.replication.State)
	case v.Here && d.Local.Err != nil && !d.NoInstance:
		return d.localState(v)
	case !d.Live():
		return StateUnknown
	}
	return d.pacemakerState(v)
}

// isBeingStarted reports whether a start of the instance is pending.
func (v *Node) isBeingStarted() bool { return v.instance.Pending == crm.Starting }

// pacemakerState returns the state according to Pacemaker.
func (d *Diagnosis) pacemakerState(v *Node) State {
	switch {
	case v.member.Unclean:
		return StateUnclean
	case !v.member.Online && !v.member.Pending:
		return StateOffline
	case v.member.Pending:
		return StateJoining
	case v.isBeingStarted():
		return StateStarting
	case !v.runs:
		return StateStopped
	case d.Unreachable(v.Name):
		return StateSilent
	case v.instance.Role == crm.RolePromoted:
		return StateRunning
	case d.upstream != nil && d.upstream.UnprivilegedRole == "" && !d.mayCascadeUnseen(v):
		return StateNotStreaming // the primary does not know it
	case d.NoInstance:
		return d.stateByScore(v)
	}
	return StateUnknown
}

// findPrimary determines the primary. PostgreSQL's own answer takes precedence over Pacemaker's.
func (d *Diagnosis) findPrimary() {
	for _, name := range d.NodeNames() {
		if r := d.ReportOf(name); r != nil && !r.InRecovery {
			d.primaries = append(d.primaries, name)
		}
	}
	byAddress := d.ByAddress.OK() && !d.ByAddress.Report.InRecovery
	promoted := d.State.Promoted(d.Resource.Name)
	if len(d.primaries) == 0 && byAddress && len(promoted) == 1 {
		// The primary did not answer at its node's name, but did at the address in primary_conninfo.
		d.Others = maps.Clone(d.Others)
		d.Others[promoted[0]] = d.ByAddress
		d.primaries = promoted
	}
	if d.Primary = d.PromotedNode(); len(d.primaries) > 0 {
		d.Primary = d.promotedAmong(d.primaries)
	}
	if d.upstream = d.ReportOf(d.Primary); d.Primary == "" && !d.Live() && byAddress {
		d.upstream = &d.ByAddress.Report
	}
	if d.Primary == "" && d.Site.IsPrimary() {
		d.upstream = &d.Site.Report
	}
}

// promotedAmong returns the one of several primaries that Pacemaker has promoted, or else the first.
func (d *Diagnosis) promotedAmong(primaries []string) string {
	for _, name := range primaries {
		if i, found := d.State.On(d.Resource.Name, name); found && i.Role == crm.RolePromoted {
			return name
		}
	}
	return primaries[0]
}

// replicationOf returns a node's row in its upstream's pg_stat_replication, and the upstream's name. It searches the
// primary first, then the standbys.
func (d *Diagnosis) replicationOf(node string) (*query.StandbyReport, string) {
	if d.upstream != nil {
		if row := survey.RowOf(d.upstream, node); row != nil {
			return row, d.Primary
		}
	}
	for _, name := range d.NodeNames() {
		if r := d.ReportOf(name); r != nil && name != d.Primary {
			if row := survey.RowOf(r, node); row != nil {
				return row, name
			}
		}
	}
	return nil, ""
}

// lagOf returns how many bytes at is behind head.
func lagOf(head, at wal.LSN) *uint64 {
	lag := uint64(0)
	if at < head {
		lag = uint64(head - at)
	}
	return &lag
}
