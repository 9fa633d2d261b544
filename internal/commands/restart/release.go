package restart

import (
	"cmp"
	"slices"

	"pgsqlms/internal/pg/datadir"
)

// releaseCheck is the name under which checkRelease lists its finding.
const releaseCheck = "release"

// checkRelease refuses a restart in place if the first commits after it might wait for no standby, so that a failover
// could lose them. The agent cannot keep the clients out of a primary that has just started. A major version that has
// never got the correction is only warned of, because its max_connections could otherwise never be lowered.
func (p *restartPlanner) checkRelease() {
	n := slices.IndexFunc(p.plan.Instances, func(i instanceRestart) bool { return i.InPlace })
	if n < 0 {
		return
	}
	i := p.plan.Instances[n]
	report := p.ReportOf(i.Node)
	commitsWait := report != nil && report.SynchronousStandbyNames != ""
	mayFailOver := len(p.Topology.Successors(i.Node)) > 0
	installed := cmp.Or(i.NewVersion, i.Version)
	if !commitsWait || !mayFailOver || datadir.EarlyCommitFix.IsIn(installed) {
		return
	}
	found := "it has to restart in place, and PostgreSQL " + installed +
		" may then acknowledge its first commits without a standby"
	if release, exists := datadir.EarlyCommitFix.FirstRelease(installed); exists {
		toDo := "install the current minor release on all nodes, and run the command again"
		if i.whyInPlace == "" { // a standby would not start with the lower value
			toDo += "; if that has to wait, set the lowered settings back"
		}
		p.plan.Checks.Fail(releaseCheck, i.Node, found, release+" or later", toDo)
		return
	}
	p.plan.Checks.Warn(releaseCheck, i.Node, found, "PostgreSQL 13 or later",
		"stop the applications until the command has ended")
}
