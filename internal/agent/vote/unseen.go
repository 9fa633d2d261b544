package vote

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// allowForUnseen returns the term and the timeline numbers to skip for an election that does not wait for votes. If this node has
// not followed the last primary to its end, absent nodes may have gone through promotions that the CIB has lost, and may come back
// with their timelines and their record.
//
// It then returns a term from the clock, and how far to skip beyond last, the highest timeline that is known to be in use.
// Otherwise it returns zero and last.
func (v *Voter) allowForUnseen(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record, last wal.Timeline,
) (election.Term, wal.Timeline) {
	if r == nil || v.conf.SyncGuard && r.Synchronous() || v.req.Transition().OldPrimary != "" ||
		v.records.LastSeen().ConfirmedTimeline == r.History.Timeline {
		return 0, last
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := v.crm.CIB(ctx)
	if err != nil {
		v.log.Infof("it is not known whether all nodes have voted: %v", err)
	}
	nodes, voters := cib.DatabaseNodes(v.req.Instance), append(election.NodesOf(votes), me.Node)
	switch {
	case slices.ContainsFunc(nodes, func(node string) bool { return !slices.Contains(voters, node) }):
		return v.records.TermByClock(), election.SkipToOwnTimeline(last, me.Node, nodes)
	case !slices.Contains(voters, r.LastToldToPromote()):
		return v.records.TermByClock(), last
	}
	return 0, last
}
