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

// WaitingNotice returns the status text for an election without a winner. If the record has nodes that the cluster
// lacks, the text names these nodes, since they will never vote. Example: the record says ANY 1 (n2, n3), n1 is lost,
// and n3 is removed from the cluster. The usual text would tell the administrator to wait for n3.
func WaitingNotice(
	ctx context.Context, cluster pacemaker.Client, vacancy election.Vacancy, n election.Nomination,
) nodestatus.Notice {
	usual := nodestatus.OfElection(n.Subject(), n.Reason, n.Awaits)
	present := slices.Concat(vacancy.Members, vacancy.Setup.Outsiders)
	if len(n.Outcome.Awaits) == 0 || len(vacancy.Record.UnknownNodes(present)) == 0 {
		return usual
	}

	// A node that is no member may merely be down. Only the CIB tells whether the cluster still has it.
	ctx, cancel := timing.ForQuery(ctx)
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
