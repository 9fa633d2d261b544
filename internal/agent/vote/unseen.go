package vote

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// allowForUnseen returns the term and the timeline numbers to skip for an election that may share no voter with the one before: it does
// not wait for votes, or the absent nodes are enough for an election of their own. If this node has not followed the last primary to
// its end, those nodes may have gone through promotions that the CIB has lost, and may come back with their timelines and their record.
//
// It then returns how far to skip beyond last, the highest timeline that is known to be in use, and a term from the clock. With the
// guard the term is zero, because the stored votes limit it. Otherwise it returns zero and last.
func (v *Voter) allowForUnseen(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record, last wal.Timeline,
) (election.Term, wal.Timeline) {
	if r == nil || v.req.Transition().OldPrimary != "" || v.records.LastSeen().ConfirmedTimeline == r.History.Timeline {
		return 0, last
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := v.crm.CIB(ctx)
	nodes, voters := cib.DatabaseNodes(v.req.Instance), append(election.NodesOf(votes), me.Node)
	if err != nil { // Pacemaker's list also has the nodes without data, which then count as absent
		nodes = v.req.Notify.Available
	}
	absent := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(voters, node) })
	guarded := v.conf.SyncGuard && r.Synchronous()
	switch {
	case guarded && r.SettledBy(absent):
		return 0, election.SkipToOwnTimeline(last, me.Node, nodes)
	case guarded:
	case len(absent) > 0:
		return v.records.TermByClock(), election.SkipToOwnTimeline(last, me.Node, nodes)
	case !slices.Contains(voters, r.LastToldToPromote()):
		return v.records.TermByClock(), last
	}
	return 0, last
}
