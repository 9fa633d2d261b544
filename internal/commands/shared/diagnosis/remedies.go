package diagnosis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// ScoreText formats a score as Pacemaker does.
func ScoreText(score int) string {
	if score <= -crm.Infinity {
		return "-INFINITY"
	}
	return fmt.Sprint(score)
}

// Cleanup returns the command that clears the failures of a resource on a node.
func Cleanup(resource, node string) string {
	return "crm_resource --cleanup -r " + shell.Word(resource) + " --node " + shell.Word(node)
}

// MoveDataAway returns the steps that empty a data directory which Pacemaker may use. An instance whose files are moved
// while it runs cannot be stopped, and its node is fenced.
func MoveDataAway(node, dir string) string {
	return StandbyAndWait(node) + "; once PostgreSQL has stopped, move all that is in " + dir +
		" away, and leave the empty directory; " + Unstandby(node)
}

func StandbyAndWait(node string) string { return "pcs node standby " + shell.Word(node) + " --wait" }

func Unstandby(nodes ...string) string { return "pcs node unstandby " + shell.Line(nodes...) }

func startNodes(nodes ...string) string { return "pcs cluster start " + shell.Line(nodes...) }

func fencingHistory(node string) string { return "pcs stonith history show " + shell.Word(node) }

func SetProperty(name, value string) string { return "pcs property set " + shell.Word(name+"="+value) }

// Deletion returns the command that deletes a constraint which crm_resource did not create.
func Deletion(id string) string {
	return "pcs constraint delete " + shell.Word(id) + ", or crm configure delete " + shell.Word(id)
}

// manageInstances returns the command that makes Pacemaker manage the resource again, wherever is-managed was set.
func manageInstances(r crm.Resource) string { return r.UnsetCommand("is-managed") }

// Psql returns the command with which a person runs sql on a node's instance.
func Psql(r crm.Resource, node, sql string) string { return PsqlIn(r, node, "postgres", sql) }

// PsqlIn is like Psql for another database.
func PsqlIn(r crm.Resource, node, database, sql string) string {
	if strings.ContainsAny(database, "=:") { // psql would take it for a connection string
		database = libpq.Pair("dbname", database)
	}
	p := survey.Parameters(r)
	psql := "psql"
	if p.Superuser != "" {
		psql += " -U " + shell.Word(p.Superuser)
	}
	text := fmt.Sprintf(`%s -h %s -p %d -d %s -c %s, as %s`, psql, shell.Word(p.Host), p.Port, shell.Word(database),
		shell.Double(sql), p.SystemUser)
	if node != "" {
		text += ", on " + node
	}
	return text
}

// KeepFromNow is the extra argument that makes a slot reserve WAL from its creation, not from its first use.
const KeepFromNow = ", true"

// MakeSlots returns the command that creates slots on a node. more is empty, or KeepFromNow.
func MakeSlots(r crm.Resource, node, more string, slots ...string) string {
	var calls []string
	for _, slot := range slots {
		calls = append(calls, "pg_create_physical_replication_slot("+query.Literal(slot)+more+")")
	}
	return Psql(r, node, "select "+strings.Join(calls, ", "))
}

// RecreateSlot returns the command that drops and recreates a slot, to release its WAL or to replace one that has lost
// it.
func RecreateSlot(r crm.Resource, node, slot, more string) string {
	return Psql(r, node,
		fmt.Sprintf("select pg_drop_replication_slot(%s); select pg_create_physical_replication_slot(%[1]s%s)",
			query.Literal(slot), more))
}

// fencingOn returns the command that switches fencing on.
func fencingOn(c crm.CIB) string {
	return SetProperty(c.FencingProperty(), "true")
}

// GrantMonitor returns the command that lets a role see which standbys stream.
func GrantMonitor(r crm.Resource, primary, role string) string {
	text := Psql(r, primary, "grant pg_monitor to "+query.RoleInSQL(role))
	if primary == "" {
		text += ", on the primary's node"
	}
	return text
}

// ManualSetup is where the package installs the page that shows each part of a setup.
const ManualSetup = "docs/manual-setup.md (/usr/share/doc/pgsqlms)"

// KeepOff returns the command that permanently keeps the resource, and its probes, off a node.
func KeepOff(r crm.Resource, node string) string {
	of := r.TopLevelName()
	return "cibadmin --create --scope constraints --xml-text " +
		shell.Word(
			fmt.Sprintf(`<rsc_location id="%s-not-on-%s" rsc="%[1]s" node="%[2]s" score="-INFINITY" `+
				`resource-discovery="never"/>`, of, node))
}

func DropSlot(r crm.Resource, node, slot string) string {
	return Psql(r, node, "select pg_drop_replication_slot("+query.Literal(slot)+")")
}

// Removal returns the remedy for a constraint. crm_resource can clear those that it created. A ban by a rule, as for an
// address that the node cannot reach, should stay.
func Removal(l crm.Location, r crm.Resource) string {
	switch {
	case crm.IsMove(l.ID) && l.Node != "":
		return "crm_resource --clear -r " + shell.Word(r.TopLevelName()) + " --node " + shell.Word(l.Node)
	case crm.IsMove(l.ID):
		return "crm_resource --clear -r " + shell.Word(r.TopLevelName())
	case crm.IsRejoin(l.ID):
		return "wait for the pgsqlms rejoin there; if none is under way, run it again; if that refuses: cibadmin " +
			"--delete --xml-text " + shell.Word(`<rsc_location id="`+l.ID+`"/>`)
	case crm.IsJoinBan(l.ID):
		return "leave it: pgsqlms join on that node removes it, when the node has the cluster's data"
	case crm.IsRestartBan(l.ID):
		return "leave it: it is of a pgsqlms restart, which removes it; if that was killed, it expires within minutes"
	case crm.IsCrashed(l.ID):
		return "wait: PostgreSQL has crashed there, and is started when a standby has taken over; if it stays for a " +
			"minute: " + Deletion(l.ID)
	case l.NeedsLink():
		return "bring that node's interface to the network of " + l.Resource +
			" up, and check its cable and switch: ip -brief link; if the address is wrong, correct it: " +
			shell.Line("pcs", "resource", "update", l.Resource) + " ip=ADDRESS; the ban then ends by itself"
	case l.Rule && l.Score < 0:
		return "leave it, it expires; repair what its rule checks: crm_mon -1A, and cibadmin --query --xpath " +
			shell.Double("//rsc_location[@id='"+l.ID+"']")
	}
	return Deletion(l.ID)
}

// lastSteps is more than a switchover takes after the promotion, for which it waits for the colocated resources.
const lastSteps = time.Minute

// awaitSwitchover returns the remedy for the constraint of a switchover that may be running, and "" for any other.
// Without the constraint, Pacemaker would turn back halfway.
func awaitSwitchover(d *Diagnosis, l crm.Location) string {
	notes := d.CIB.CommandNotes()
	n := slices.IndexFunc(notes, func(note crm.CommandNote) bool { return note.Describes(l) })
	promoted, at := d.LastPromotion()
	target := d.ReportOf(l.Node)
	isOver := promoted == l.Node && d.Taken.Sub(at) > lastSteps && target != nil && !target.InRecovery
	if n < 0 || !crm.IsMove(l.ID) || isOver {
		return ""
	}
	return "wait: it is of a switchover that was started on " + notes[n].Node + ", which removes it; if that command " +
		"was killed, it expires at " + console.Time(l.Until.Local())
}

// oldDataBanToDo returns the remedy for the ban of a node whose data adopt has given up, and "" for another node.
func oldDataBanToDo(d *Diagnosis, node string) string {
	if !d.CIB.HasOldData(d.Resource.Clone, node) {
		return ""
	}
	return "leave it: it keeps PostgreSQL from starting on the node's old data, and ends when that data is replaced"
}

// undoRemoval returns how to start a node that an unfinished pgsqlms remove has banned, while join and remove refuse
// for want of a primary; otherwise "". A join that replaces the data sets the same ban, so the text states a condition.
func undoRemoval(d *Diagnosis, node string) string {
	clone := d.Resource.Clone
	if d.PromotedNode() != "" || d.IsStandbySite() || !d.CIB.HasJoinBan(clone, node) || d.CIB.HasOldData(clone, node) ||
		d.CIB.AwaitsJoin(d.Resource, node) {
		return ""
	}
	return "if pgsqlms remove has stopped " + node + ", and its data is unchanged: " +
		Deletion(crm.JoinBanID(clone, node))
}

// RestartOn returns the command for a restart that Pacemaker does not treat as a failure. Without a node it restarts
// all.
func RestartOn(node string) string {
	if node == "" {
		return "pgsqlms restart"
	}
	return "pgsqlms restart " + shell.Word(node)
}

// NameOf returns a constraint's name for messages, with its resource if that is a colocated one, and the resource from
// which it must be removed.
func NameOf(f *survey.Survey, l crm.Location) (name string, of crm.Resource) {
	if l.Resource == "" || l.Resource == f.Resource.Name || l.Resource == f.Resource.Clone {
		return l.ID, f.Resource
	}
	return l.ID + " of " + l.Resource + ", which runs with the primary,", crm.Resource{Name: l.Resource}
}

// notLive describes a Pacemaker that did not answer. It distinguishes a timeout, with its length, from a refusal.
func notLive(f *survey.Survey) string {
	if errors.Is(f.StateErr, context.DeadlineExceeded) {
		return "Pacemaker has not answered on this node within " + console.Duration(f.Waited) + " (see --query-timeout)"
	}
	return "Pacemaker does not answer on this node (" + console.FirstLine(f.StateErr) + ")"
}

func ConstraintText(l crm.Location) string {
	if l.Rule && l.While != "" && !crm.IsMove(l.ID) {
		l.Rule = false
		return ConstraintText(l) + ", while " + l.While
	}
	what, node := "it", l.Node
	if role := OnlyRole(l); role != "" {
		what = "the role " + string(role)
	}
	if node == "" {
		node = "the nodes that its rule names"
	}
	switch {
	case l.Score <= -crm.Infinity:
		return fmt.Sprintf("keeps %s from %s", what, node)
	case l.Score < 0:
		return fmt.Sprintf("prefers %s not to be on %s (%d)", what, node, l.Score)
	case l.Score >= crm.Infinity:
		return fmt.Sprintf("wants %s on %s (INFINITY)", what, node)
	}
	return fmt.Sprintf("prefers %s on %s (%d)", what, node, l.Score)
}

// OnlyRole returns the role to which a constraint is limited, or "" if there is none.
func OnlyRole(l crm.Location) crm.Role {
	if l.Role == crm.RolePromoted || l.Role == crm.RoleUnpromoted {
		return l.Role
	}
	return ""
}

// noQuorum describes what Pacemaker does in a partition without quorum.
func noQuorum(s *survey.Survey) string {
	policy := s.CIB.NoQuorumPolicy()
	text := map[string]string{
		crm.NoQuorumStop:    "so Pacemaker stops what runs in it, and starts and promotes nothing",
		crm.NoQuorumFreeze:  "so Pacemaker leaves what runs in it, and starts and promotes nothing",
		crm.NoQuorumDemote:  "so Pacemaker demotes the primary, and starts and promotes nothing",
		crm.NoQuorumIgnore:  "and Pacemaker goes on all the same, as may the part that is cut off",
		crm.NoQuorumFence:   "so Pacemaker fences its nodes",
		crm.NoQuorumSuicide: "so Pacemaker fences its nodes",
	}[policy]
	return fmt.Sprintf("this part of the cluster has no quorum, %s (%s=%s)", text, crm.NoQuorumProperty, policy)
}

// QuorumToDo returns the remedy for lost quorum. Clusters that ignore quorum usually have two nodes, and for those
// Corosync can let one continue by itself.
func QuorumToDo(s *survey.Survey) string {
	if s.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore && s.HasTwoNodes() {
		return TwoNode + "; then " + QuorumMatters
	}
	return "check corosync-quorumtool; then pcs cluster start --all; or see " + LostMajority
}

// LostMajority is the procedure for a cluster that has lost most nodes for good.
const LostMajority = "docs/recovery.md#two-of-three-nodes-are-lost"

const (
	TwoNodesPage  = ": docs/two-nodes.md"
	TwoNode       = "two_node: 1" + TwoNodesPage
	QuorumMatters = "pcs property set " + crm.NoQuorumProperty + "=" + crm.NoQuorumStop
)

// pacemakerToDo returns the remedy for a Pacemaker that is down, or for one that hangs.
func pacemakerToDo(d *Diagnosis) string {
	var tool *crm.ToolError
	switch {
	case !errors.As(d.StateErr, &tool):
		return "systemctl status pacemaker corosync"
	case d.InMaintenanceMode(): // a start arms the watchdog, which resets a node without a quorum
		return "finish the work for which it was stopped; when all nodes reach each other: pcs cluster start --all " +
			"--wait"
	}
	return "pcs cluster start"
}

// maintenanceToDo returns how to end maintenance mode. A node on which Pacemaker was stopped meanwhile may still run
// PostgreSQL, and Pacemaker would promote another one.
func maintenanceToDo(d *Diagnosis) string {
	first := "finish your work"
	switch {
	case !d.Live():
		return "leave it on until Pacemaker runs again"
	case slices.ContainsFunc(d.State.Nodes, func(n crm.Node) bool { return !n.Online }):
		first = "make sure that each node is online or powered off, or Pacemaker could promote a second primary"
	}
	return first + ", then: " + SetProperty("maintenance-mode", "false")
}

// SlotSetting is the setting that names the slot from which a standby streams.
const SlotSetting = "primary_slot_name"
