package diagnosis

import (
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// RecordOfOtherNodes is the code of a record by which an election waits for nodes that the cluster does not have.
const RecordOfOtherNodes Code = "record-of-other-nodes"

var renamedConditions = []Condition{
	{Code: RecordOfOtherNodes, Level: LevelError, Shown: InStatus, Blocks: BlocksFailover, Find: (*Diagnosis).recordOfOtherNodes},
}

// unknownRecordNodes returns the nodes that the record makes an election wait for, but that the cluster does not have. There are
// none while a primary runs, because it rewrites the record.
func (d *Diagnosis) unknownRecordNodes() []string {
	record, err := election.ParseRecord(d.CIB.Record(d.Resource.Name))
	if _, off := d.GuardOff(); err != nil || off || !d.unpromoted() {
		return nil
	}
	return record.UnknownNodes(append(d.Outsiders(), d.CIB.NodeNames...))
}

// recordOfOtherNodes reports such a record. It does not advise deleting it: without the guard, its timeline and the votes
// still decide.
func (d *Diagnosis) recordOfOtherNodes() []Case {
	names := d.unknownRecordNodes()
	return reportIf(len(names) > 0, "the election "+election.AwaitsUnknownNodes(names), "",
		"start PostgreSQL on all nodes, because what only an absent one holds is lost; then "+setParameter(d.Resource, metadata.SyncGuard, "false")+
			"; as soon as there is a primary: "+setParameter(d.Resource, metadata.SyncGuard, "true")+"; or, "+d.declareOutsiders(names))
}

// electionWaits reports an agent's status that an election waits. It advises starting an awaited node, unless the cluster
// has no such node.
func (d *Diagnosis) electionWaits(v *Node) []Case {
	if election.IsCatchUpFailure(v.status) {
		return v.statusOf(election.StatusWaits, "the election ", "let this node connect to the other standbys by their names, as the user of "+
			"its primary_conninfo; the agent's log there has the whole error, and it tries again automatically")
	}
	if len(d.unknownRecordNodes()) > 0 {
		return v.statusOf(election.StatusWaits, "the election ", "pgsqlms explain")
	}
	todo := "start PostgreSQL on a node that it waits for, with the data it had"
	if outsiders := d.Outsiders(); len(outsiders) > 0 {
		todo += ", or see that restore_command reaches the WAL of " + strings.Join(outsiders, ", ")
	}
	if election.AwaitsClosedStandby(v.status) {
		todo = "start PostgreSQL on any other node that it waits for, or allow the promotion of the standby that accepts no connections: " +
			"set its recovery_min_apply_delay to 0 and reload, or remove its ban from the promoted role"
	}
	return v.statusOf(election.StatusWaits, "the election ", todo+"; the promotion then goes on automatically")
}
