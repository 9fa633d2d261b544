package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"pgsqlms/internal/election"
)

// RecordOfOtherNodes is the code of a record by which an election waits for nodes that the cluster does not have.
const RecordOfOtherNodes Code = "record-of-other-nodes"

var renamedConditions = []Condition{
	{Code: RecordOfOtherNodes, Level: LevelError, Shown: InStatus, Blocks: BlocksFailover,
		Meaning: "The election waits for a server that the promotion record names, but that is not a node of this " +
			"cluster, for example after nodes were renamed",
		Remedy: "Start PostgreSQL on all nodes; then [force a promotion](recovery.md#force-a-promotion). But if " +
			"that server is a WAL receiver such as Barman, add it to `sync_outsiders` instead",
		Find: recordOfOtherNodes},
}

// unknownRecordNodes returns the nodes that the record makes an election wait for, but that the cluster does not have.
// There are none while a primary runs, because it rewrites the record.
func unknownRecordNodes(d *Diagnosis) []string {
	if _, off := d.GuardOff(); d.RecordErr != nil || off || !unpromoted(d) {
		return nil
	}
	return d.Record.UnknownNodes(append(d.Outsiders(), d.CIB.NodeNames...))
}

// recordOfOtherNodes reports such a record. It does not advise deleting it: without the guard, its timeline and the
// votes still decide.
func recordOfOtherNodes(d *Diagnosis) []Case {
	names := unknownRecordNodes(d)
	return ReportIf(len(names) > 0, "the election "+election.AwaitsUnknownNodes(names), "",
		"start PostgreSQL on all nodes, because what only an absent one holds is lost; then pgsqlms failover; or, "+
			d.DeclareOutsiders(names))
}

// electionWaits reports an agent's status that an election waits. It advises starting an awaited node, unless the
// cluster has no such node.
func electionWaits(d *Diagnosis, v *Node) []Case {
	if election.IsCatchUpFailure(v.status) {
		return v.statusOf(election.StatusWaits, "the election ",
			"let this node connect to the other standbys by their names, as the user of "+
				"its primary_conninfo; the agent tries again automatically")
	}
	if len(unknownRecordNodes(d)) > 0 {
		return v.statusOf(election.StatusWaits, "the election ", "pgsqlms explain")
	}
	awaits := d.StatusOf(v.Name).Nodes
	todo := d.BringBack(awaits)
	if outsiders := d.Outsiders(); len(outsiders) > 0 {
		todo += ", or see that restore_command reaches the WAL of " + strings.Join(outsiders, ", ")
	}
	if election.AwaitsClosedStandby(v.status) {
		todo = "start PostgreSQL on any other node that it waits for, or allow the promotion of the standby that " +
			"accepts no connections: set its recovery_min_apply_delay to 0 and reload, or remove its ban from the " +
			"promoted role"
	}
	found := v.statusOf(election.StatusWaits, "the election ", todo)
	for n := range found {
		found[n].awaits = awaits
	}
	return found
}

// BringBack returns how to get the votes of the awaited nodes, the easiest way first. Without their names, it takes
// every node to be awaited.
func (d *Diagnosis) BringBack(awaited []string) string {
	var inStandby, offline, steps []string
	for _, v := range d.Nodes {
		if v.Description.OnlyVotes || awaited != nil && !slices.Contains(awaited, v.Name) {
			continue
		}
		if todo := undoRemoval(d, v.Name); todo != "" {
			steps = append(steps, todo)
		}
		if v.member.Standby {
			inStandby = append(inStandby, v.Name)
		}
		if !v.present {
			offline = append(offline, v.Name)
		}
	}
	if len(inStandby) > 0 {
		steps = append(steps, Unstandby(inStandby...))
	}
	if len(offline) > 0 {
		steps = append(steps, "boot "+strings.Join(offline, ", ")+" with the data it had; then "+startNodes(offline...))
	}
	return cmp.Or(strings.Join(steps, "; if the election still waits, "),
		"start PostgreSQL on a node that it waits for, with the data it had")
}
