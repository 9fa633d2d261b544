package ballot

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// WaitingNotice returns the status text for an election without a winner. If the record has nodes that the cluster lacks, it
// names them, since no vote can make up for those. It reads the CIB only if the record has nodes that are not members.
func WaitingNotice(
	ctx context.Context, cluster pacemaker.Client, vacancy election.Vacancy, n election.Nomination,
) nodestatus.Notice {
	usual := nodestatus.OfElection(n.Subject(), n.Reason, n.Awaits)
	if len(n.Outcome.Awaits) == 0 || len(vacancy.Record.UnknownNodes(slices.Concat(vacancy.Members, vacancy.Setup.Outsiders))) == 0 {
		return usual
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := cluster.CIB(ctx)
	if err != nil {
		return usual
	}
	names := vacancy.Record.UnknownNodes(slices.Concat(cib.NodeNames, vacancy.Setup.Outsiders))
	if len(names) == 0 {
		return usual
	}
	help := "start PostgreSQL on all nodes, then pgsqlms failover"
	return nodestatus.Notice{Text: election.AwaitsUnknownNodes(names) + ocf.HelpMark + help}
}
