package diagnosis

import (
	"slices"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/election"
)

// CommitsAtRisk is the code of a diverged node that may hold acknowledged commits, see rolechanges.Risk.
const CommitsAtRisk Code = "commits-at-risk"

// RiskText returns the message for a node with that risk.
func RiskText(risk rolechanges.Risk) string {
	return "it may hold acknowledged commits that the primary lacks: " + string(risk)
}

// SaveFirst returns the remedy for a node that may have acknowledged commits.
func SaveFirst(node string) string {
	return "save the rows that only " + node +
		" has (docs/troubleshooting.md#a-diverged-node-may-hold-acknowledged-commits); then pgsqlms rejoin, on " + node
}

// riskOf returns the node's risk, which is empty if it has not diverged.
func riskOf(d *Diagnosis, v *Node) rolechanges.Risk {
	if election.StatusCodeOf(v.status) != election.StatusDiverged {
		return ""
	}
	if d.IsStandbySite() {
		return SiteRisk
	}
	return d.ClusterSources().RiskOf(v.Name)
}

// diverged reports a diverged node. It advises a rejoin only if no acknowledged commits may be lost by it. A rejoin
// needs a primary, so an election that waits for the node comes first.
func diverged(d *Diagnosis, v *Node) []Case {
	todo := "pgsqlms rejoin, on " + v.Name
	switch {
	case riskOf(d, v) != "":
		todo = "keep its data until its rows are saved"
	case d.DivergedErr != nil:
		todo = "pgsqlms rejoin --dry-run, on " + v.Name +
			": it is not known here whether the node may hold acknowledged commits"
	}
	if unpromoted(d) && slices.ContainsFunc(d.Nodes,
		func(n Node) bool { return election.StatusCodeOf(n.status) == election.StatusWaits }) {
		todo = "if the election waits for " + v.Name + ", have it started to vote: " +
			Cleanup(d.Resource.Name, v.Name) +
			"; when there is a primary: " + todo
	}
	return v.statusOf(election.StatusDiverged, "", todo)
}

func commitsAtRisk(d *Diagnosis, v *Node) []Case {
	risk := riskOf(d, v)
	return ReportIf(risk != "", RiskText(risk), "", SaveFirst(v.Name))
}
