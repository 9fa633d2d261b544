package diagnosis

import (
	"cmp"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// otherStatus reports a status that no other condition is for. It makes the sentence and the remedy from the agent's
// code, if it knows that.
func otherStatus(d *Diagnosis, v *Node) []Case {
	found := v.statusOf(election.StatusOther, "", "")
	if len(found) == 0 {
		return nil
	}
	s := d.StatusOf(v.Name)
	if why, todo := whyNotStreaming(v.Name, s.Code); why != "" {
		return Report("the standby does not stream: "+why+"; "+s.Message, "", todo)
	}
	if found[0].ToDo == "" && election.ShowsNoStreaming(s.Text) {
		found[0].ToDo = "read PostgreSQL's log on " + v.Name +
			"; pgsqlms rejoin --dry-run there says whether it needs new data"
	}
	return found
}

func whyNotStreaming(node string, code nodereport.Code) (why, todo string) {
	switch code {
	case nodereport.UnknownHost:
		return "the host in primary_conninfo does not resolve", "correct that name, DNS or /etc/hosts, on " + node
	case nodereport.Unreachable:
		return "it cannot reach the primary",
			"check the network, the firewall, and host and port in primary_conninfo, on " + node
	case nodereport.LoginRefused:
		return "the primary refuses its connection", "correct the password in .pgpass on " + node +
			", or pg_hba.conf or max_wal_senders on the primary"
	case nodereport.WALRemoved:
		return "the primary has removed WAL that it needs, as its slot is lost or it has none",
			"pgsqlms rejoin, on " + node
	case nodereport.SlotRefused:
		return "the primary has no usable replication slot for it",
			"pgsqlms check, on " + node + ", which shows how to create the slot"
	}
	return "", ""
}

// ExitReason returns why an action has failed, and the agent's remedy. Both are whole for the last failure of a
// standby. Otherwise only Pacemaker's copy is left, which may be cut.
func (d *Diagnosis) ExitReason(f crm.Failure) (found, todo string) {
	found, todo, _ = strings.Cut(crm.WithoutCutWord(f.Reason, crm.MaxExitReason), ocf.HelpMark)
	whole := d.SelfTestOf(f.Node).Failure
	if f.Reason != "" && strings.HasPrefix(whole.Text+ocf.HelpMark+whole.ToDo, f.Reason) {
		found, todo = whole.Text, whole.ToDo
	}
	return found, naming(f.Node, todo)
}

// naming returns an agent's remedy for a reader on any node.
func naming(node, todo string) string {
	return strings.ReplaceAll(todo, "on this node", "on "+node)
}

const notRunning = "PostgreSQL does not run there"

// stopped reports an instance that should run.
func stopped(d *Diagnosis, v *Node) []Case {
	failure, failed := d.tellingFailure(v.Name)
	switch {
	case !v.withoutStatus() || v.State != StateStopped || d.MeantToStop(v) || d.InMaintenanceMode() && !failed:
		return nil
	case failed:
		return failedToRun(d, failure)
	case v.member.Shutdown:
		return Report(notRunning+": the node is shutting down", "",
			"wait for its reboot; if it stays away: "+startNodes(v.Name))
	case !d.Live():
		return Report(notRunning, "", pacemakerToDo(d))
	}
	return Report(notRunning, "", "crm_resource --why -r "+shell.Word(d.Resource.Name)+" --node "+shell.Word(v.Name))
}

const standbyCrashed Code = "standby-crashed"

// crashedStandby reports the error with which a standby has ended, and that it will meet again after each start. The
// reason of a failed start has that error already, or is about something else.
func crashedStandby(d *Diagnosis, v *Node) []Case {
	fatal := d.SelfTestOf(v.Name).Fatal
	failure, _ := d.tellingFailure(v.Name)
	if fatal == "" || !v.withoutStatus() || v.serves() || v.Role == RolePrimary || d.MeantToStop(v) ||
		failure.Task == metadata.Start {
		return nil
	}
	return Report("the standby has crashed: "+fatal, "",
		"repair that on "+v.Name+"; then "+Cleanup(d.Resource.Name, v.Name))
}

// oldData reports a node whose data pgsqlms adopt has given up.
func oldData(d *Diagnosis, v *Node) []Case {
	join := "pgsqlms join --discard-data, on " + v.Name
	if d.CIB.AwaitsRebuild(d.Resource.Clone, v.Name) {
		return Report("it lacks the data that the cluster has adopted", "",
			"wait for its automatic rebuild, which deletes its old data; if that is refused: "+join)
	}
	return Report("it lacks the data that the cluster has adopted, and has kept its old data, which may be the only "+
		"copy of later commits", "",
		"save what you need of that data; then delete it for good with "+join)
}

// failedToRun reports an instance that is down after a failed action, and how to have it started again.
func failedToRun(d *Diagnosis, f crm.Failure) []Case {
	why, todo := d.ExitReason(f)
	if !strings.Contains(todo, "crm_resource --cleanup") {
		todo = cmp.Or(todo, "repair the cause") + "; then " + Cleanup(d.Resource.Name, f.Node)
	}
	return Report(notRunning+": "+why, "", todo)
}

// tellingFailure returns a failed action with an exit reason on a node: that of a start, or else the first.
func (d *Diagnosis) tellingFailure(node string) (f crm.Failure, found bool) {
	for _, one := range d.failuresOf(node) {
		if one.Reason != "" && (!found || one.Task == metadata.Start) {
			f, found = one, true
		}
	}
	return f, found
}

// hasFailed reports whether Pacemaker remembers a failed action with an exit reason on a node.
func (d *Diagnosis) hasFailed(node string) bool {
	_, found := d.tellingFailure(node)
	return found
}
