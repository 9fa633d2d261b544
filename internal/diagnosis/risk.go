package diagnosis

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
)

// commitsAtRisk is the code of a diverged node that may hold acknowledged commits, see past.Risk.
const commitsAtRisk Code = "commits-at-risk"

// RiskText returns the message for a node with that risk.
func RiskText(risk past.Risk) string {
	return "it may hold acknowledged commits that the primary lacks: " + string(risk)
}

// SaveFirst returns the remedy for a node that may have acknowledged commits.
func SaveFirst(node string) string {
	return "save the rows that only " + node + " has (docs/troubleshooting.md#a-diverged-node-may-hold-acknowledged-commits); then pgsqlms rejoin, on " + node
}

// riskOf returns the node's risk, which is empty if it has not diverged.
func (d *Diagnosis) riskOf(v *Node) past.Risk {
	if election.StatusCodeOf(v.status) != election.StatusDiverged {
		return ""
	}
	if d.IsStandbySite() {
		return siteRisk
	}
	return d.ClusterSources().RiskOf(v.Name)
}

// diverged reports a diverged node. It advises a rejoin only if no acknowledged commits may be lost by it. A rejoin needs a
// primary, so an election that waits for the node comes first.
func (d *Diagnosis) diverged(v *Node) []Case {
	todo := "pgsqlms rejoin, on " + v.Name
	switch {
	case d.riskOf(v) != "":
		todo = "keep its data until its rows are saved"
	case d.DivergedErr != nil:
		todo = "pgsqlms rejoin --dry-run, on " + v.Name + ": it is not known here whether the node may hold acknowledged commits"
	}
	if d.unpromoted() && slices.ContainsFunc(d.Nodes, func(n Node) bool { return election.StatusCodeOf(n.status) == election.StatusWaits }) {
		todo = "if the election waits for " + v.Name + ", have it started to vote: " + Cleanup(d.Resource.Name, v.Name) +
			"; when there is a primary: " + todo
	}
	return v.statusOf(election.StatusDiverged, "", todo)
}

func (d *Diagnosis) commitsAtRisk(v *Node) []Case {
	risk := d.riskOf(v)
	return reportIf(risk != "", RiskText(risk), "", SaveFirst(v.Name))
}

// risk warns of commits that a rejoin would discard. It refuses nothing: a person decides.
func (j *rejoinChecker) risk() {
	if j.diverged == nil {
		return
	}
	sources, d := j.Diagnosis.ClusterSources(), past.Divergence{Left: j.diverged.Left, Bytes: j.diverged.Bytes, Alone: j.Alone}
	if j.Risk = sources.Risk(j.Node, d); j.IsStandbySite() {
		j.Risk = siteRisk
	}
	if j.Risk != "" {
		j.warn(commitsAtRisk, "commits", j.Node, RiskText(j.Risk), "only WAL that no client was told of", SaveFirst(j.Node))
		return
	}
	if unseen := j.possiblyDiverged(); !sources.IsProvedHarmless(j.Node, d) && sources.AreMost(slices.Concat(sources.CountAsDiverged(j.Node, d), unseen)) {
		j.Unseen = unseen
	}
}

// possiblyDiverged returns the other nodes that may yet turn out to have diverged: they should run a standby, but none streams
// there.
func (j *rejoinChecker) possiblyDiverged() (nodes []string) {
	for n := range j.Nodes {
		v := &j.Nodes[n]
		known := v.Name == j.Node || v.Name == j.Source || v.Follows() || v.State == StateCatchingUp || v.IsDiverged()
		if !known && !j.meantToStop(v) {
			nodes = append(nodes, v.Name)
		}
	}
	return nodes
}
