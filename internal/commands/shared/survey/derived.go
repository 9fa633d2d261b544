package survey

import (
	"errors"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
)

// Own returns a state without the other instances of the cluster, so that their failures and actions block nothing.
func (s *Survey) Own(state crm.State) crm.State { return state.Without(s.CIB.Apart(s.Resource)) }

// FencingResolved reports whether a failed fencing no longer matters: a later one succeeded, or the node is back in the
// cluster.
func (s *Survey) FencingResolved(f crm.Fencing) bool {
	node, _ := s.State.Node(f.Target)
	return f.Status == "failed" && !node.Unclean &&
		(node.Online || slices.ContainsFunc(s.State.Fencings, func(later crm.Fencing) bool {
			return later.Target == f.Target && later.Status == "success" && later.Completed.After(f.Completed)
		}))
}

// TargetRole returns the role to which target-role limits the resource, or "" if it may have any.
func (s *Survey) TargetRole() crm.Role {
	switch strings.ToLower(s.Resource.Meta["target-role"]) {
	case "", "started", "master", "promoted":
		return ""
	case "slave", "unpromoted":
		return crm.RoleUnpromoted
	}
	return crm.RoleStopped
}

// ToldToStop reports whether the configuration tells all instances to stop.
func (s *Survey) ToldToStop() bool {
	return s.TargetRole() == crm.RoleStopped || ocf.IsTrue(s.CIB.Properties["stop-all-resources"])
}

// KeptOffBy returns what permanently keeps instances off a node, or "" if nothing does.
func (s *Survey) KeptOffBy(node string) string { return s.CIB.KeptOffBy(s.State, s.Resource, node) }

// GuardOff returns the value of sync_guard, and whether it is off.
func (s *Survey) GuardOff() (value string, off bool) {
	return s.Resource.Params[metadata.SyncGuard], !Parameters(s.Resource).SyncGuard
}

// NodesToFence returns the other nodes for which this node must have a fence device. There are none if fencing is off.
// A node that fences itself by its watchdog is left out.
func (s *Survey) NodesToFence() (nodes []string) {
	if s.StateErr != nil || !s.CIB.Fencing() {
		return nil
	}
	for _, node := range s.NodeNames() {
		if node != s.Node && !s.WatchdogFences(node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// OpenRemotes returns the remote nodes on which Pacemaker may start an instance.
func (s *Survey) OpenRemotes() (nodes []string) {
	if s.StateErr != nil {
		return nil
	}
	for _, node := range s.State.Nodes {
		if node.Remote && !s.Bans(node.Name) && s.KeptOffBy(node.Name) == "" {
			nodes = append(nodes, node.Name)
		}
	}
	return nodes
}

// Bans reports whether a constraint keeps the resource off a node.
func (s *Survey) Bans(node string) bool {
	for _, l := range s.Constraints() {
		if l.Node == node && l.Score <= -crm.Infinity && l.Role != crm.RolePromoted {
			return true
		}
	}
	return false
}

// NodeNames returns the sorted names of the nodes that may run an instance. It leaves out remote nodes by crm_mon's
// report, since the configuration need not mark them.
func (s *Survey) NodeNames() (names []string) {
	for _, name := range s.CIB.NodeNames {
		if node, _ := s.State.Node(name); !node.Remote {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// QueryableNodes returns the other nodes that are up, or whose state is unknown.
func (s *Survey) QueryableNodes() (nodes []string) {
	for _, name := range s.NodeNames() {
		node, known := s.State.Node(name)
		if name == s.Node || known && !node.Online && !node.Pending {
			continue
		}
		nodes = append(nodes, name)
	}
	return nodes
}

// ReportOf returns the report of the instance on a node, or nil if it has not answered.
func (s *Survey) ReportOf(node string) *query.Report {
	if node != "" && node == s.Node {
		if s.Local.OK() {
			return &s.Local.Report
		}
		return nil
	}
	if other, asked := s.Others[node]; asked && other.OK() {
		return &other.Report
	}
	return nil
}

// Unreachable reports whether nothing answers at the address of a node's instance. A server that answers and rejects
// the login is reachable.
func (s *Survey) Unreachable(node string) bool {
	other, asked := s.Others[node]
	return asked && (query.IsTimeout(other.Err) || query.IsRefused(other.Err))
}

// LastPromotion returns the last successful promotion in Pacemaker's operation history. node is empty if there is none.
func (s *Survey) LastPromotion() (node string, at time.Time) {
	for _, name := range s.NodeNames() {
		op, found := s.CIB.Last(s.Resource.Name, name, "promote")
		if found && op.Done && op.Code == 0 && (node == "" || op.At.After(at)) {
			node, at = name, op.At
		}
	}
	return node, at
}

// HasTwoNodes reports whether Pacemaker reports exactly two cluster nodes.
func (s *Survey) HasTwoNodes() bool { return s.StateErr == nil && s.State.Members() == 2 }

// PromotedNode returns the node that Pacemaker considers the primary, or "" if there is none. A lost node does not
// count, since nobody knows whether it is still a primary. Nor does one whose promotion failed, which Pacemaker shows
// as promoted until it is demoted.
func (s *Survey) PromotedNode() string {
	for _, name := range s.State.Promoted(s.Resource.Name) {
		node, _ := s.State.Node(name)
		op, found := s.CIB.Last(s.Resource.Name, name, "promote")
		if !node.Unclean && (!found || !op.Failed) {
			return name
		}
	}
	return ""
}

// Constraints returns the resource's location constraints that apply now, or all of them if Pacemaker does not answer.
func (s *Survey) Constraints() []crm.Location {
	if s.StateErr != nil {
		return s.CIB.LocationsOf(s.Resource)
	}
	return s.CIB.InEffect(s.State, s.Resource)
}

// ReadTopology reads the description of the nodes from the CIB; a diagnosis keeps the result. If Pacemaker does not
// answer, it lacks the bans that come from a rule.
func (s *Survey) ReadTopology() topology.Topology {
	return topology.Read(s.CIB, s.State, s.Resource.Name)
}

// FollowerConstraints returns the location constraints of the resources that must run with the promoted instance. Such
// a constraint either pulls the role along, or leaves that resource stopped.
func (s *Survey) FollowerConstraints() (found []crm.Location) {
	var names []string
	for _, l := range s.CIB.WithPromoted(s.Resource, crm.Infinity) {
		for _, name := range append([]string{l.Resource}, s.CIB.Group(l.Resource)...) {
			if slices.Contains(names, name) {
				continue
			}
			names = append(names, name)
			of := Survey{CIB: s.CIB, State: s.State, StateErr: s.StateErr, Resource: crm.Resource{Name: name}}
			found = append(found, of.Constraints()...)
		}
	}
	return found
}

// AllConstraints returns Constraints and FollowerConstraints together.
func (s *Survey) AllConstraints() []crm.Location {
	return append(s.Constraints(), s.FollowerConstraints()...)
}

// IsGone reports whether Pacemaker has lost a node, or never saw it, and its instance has not answered. Connections
// that other nodes still show for it are then stale. An unmanaged instance is not gone: it keeps running without
// Pacemaker. name is a node name or an application_name.
func (s *Survey) IsGone(name string) bool {
	n := slices.IndexFunc(s.State.Nodes, func(node crm.Node) bool { return strings.EqualFold(node.Name, name) })
	if s.StateErr != nil || n < 0 || s.ReportOf(s.State.Nodes[n].Name) != nil {
		return false
	}
	node := s.State.Nodes[n]
	managed, set := s.Resource.Meta["is-managed"]
	left := node.Maintenance || ocf.IsTrue(s.CIB.Properties["maintenance-mode"]) || set && !ocf.IsTrue(managed)
	return node.Unclean || !node.Online && !node.Pending && !left
}

// RowOf returns a node's row of pg_stat_replication. If a broken connection has left a second row, it prefers the
// streaming one.
func RowOf(r *query.Report, node string) (found *query.StandbyReport) {
	for n := range r.Standbys {
		row := &r.Standbys[n]
		if strings.EqualFold(row.ApplicationName, node) && (found == nil || row.State == "streaming") {
			found = row
		}
	}
	return found
}

// Stopped reports whether it is certain that no process runs in this node's data directory.
func (s *Survey) Stopped() bool {
	return !s.Local.OK() && !errors.Is(s.Local.Err, ErrNotAsked) && s.ProcessesErr == nil && !s.Processes.Running()
}

// RunsResources reports whether Pacemaker runs and manages instances on a node.
func RunsResources(n crm.Node) bool {
	return n.Online && !n.Standby && !n.Maintenance && !n.Unclean && !n.Shutdown
}

// PrimaryAwaitingMonitor returns the node of a running primary whose role a monitor has yet to report, or "". Pacemaker
// records a reload as a pending monitor, and then as a start, so after each change of a parameter it shows the primary
// as unpromoted until its next monitor.
func (s *Survey) PrimaryAwaitingMonitor() string {
	for _, node := range s.NodeNames() {
		report := s.ReportOf(node)
		i, runs := s.State.On(s.Resource.Name, node)
		if report == nil || report.InRecovery || !runs || !i.Managed || i.Failed || i.UnderWay() {
			continue
		}
		if i.Role == crm.RoleUnpromoted && s.PromotedNode() == "" ||
			s.CIB.UnderWay(s.Resource.Name, node, metadata.Monitor) {
			return node
		}
	}
	return ""
}
