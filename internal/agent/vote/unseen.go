package vote

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// allowForUnseen returns the term and the timeline numbers to skip for an election that may share no voter with the one before: it does
// not wait for votes, or the absent nodes are enough for an election of their own. If this node does not know the last primary,
// those nodes may have gone through promotions that the CIB has lost, and may come back with their timelines and their record.
//
// It then returns how far to skip beyond last, the highest timeline that is known to be in use, and a term from the clock. With the
// guard the term is zero, because the stored votes limit it. Otherwise it returns zero and last.
func (v *Voter) allowForUnseen(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record, last wal.Timeline,
) (election.Term, wal.Timeline) {
	voters := append(election.NodesOf(votes), me.Node)
	if r == nil || v.knowsLastPrimary(r, voters) {
		return 0, last
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := v.crm.CIB(ctx)
	nodes := cib.DatabaseNodes(v.req.Instance)
	if err != nil { // Pacemaker's list also has the nodes without data, which then count as absent
		nodes = v.req.Notify.Available
	}
	absent := action.Without(nodes, voters...)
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

// knowsLastPrimary reports whether no promotion can have been missed. Either Pacemaker names an old primary that the record names, too,
// or that votes. Or it names none, and this node has followed the record's primary to its end.
func (v *Voter) knowsLastPrimary(r *election.Record, voters []string) bool {
	old := v.req.Transition().OldPrimary
	if old == "" {
		return v.records.LastSeen().ConfirmedTimeline == r.History.Timeline
	}
	return slices.Contains(slices.Concat(voters, r.Successors(), []string{r.Node}), old)
}
