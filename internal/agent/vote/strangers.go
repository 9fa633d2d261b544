package vote

import (
	"context"

	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// waitingNotice is what is shown of an election without a winner. It names the nodes that the record has and the cluster has not,
// where no vote can make up for them. Pacemaker is votesErr only if the nodes that are up could not settle it.
func waitingNotice(ctx context.Context, cluster Cluster, vacancy election.Vacancy, n election.Nomination) nodestatus.Notice {
	usual := nodestatus.Notice{Subject: n.Subject(), Text: n.Reason}
	if len(n.Outcome.Awaits) == 0 || len(vacancy.Record.UnknownNodes(vacancy.Members)) == 0 {
		return usual
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := cluster.CIB(ctx)
	if err != nil {
		return usual
	}
	names := vacancy.Record.UnknownNodes(cib.NodeNames)
	if len(names) == 0 {
		return usual
	}
	return nodestatus.Notice{Text: election.AwaitsUnknownNodes(names) + ocf.HelpMark + "start PostgreSQL on all nodes, then set " + metadata.SyncGuard + "=false until one is promoted: pgsqlms explain"}
}
