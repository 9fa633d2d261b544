package vote

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// allowForUnseen returns the term and the timeline numbers to skip for promotions that absent nodes may have gone through, and that
// the CIB has lost. Those nodes may come back with their timelines and their record. last is the highest timeline that is known to
// be in use.
//
// With the guard the term is zero, because the stored votes limit it. Without, it is from the clock if any node is absent: that node
// may have stored a record with such a term, even if it was never promoted.
func (v *Voter) allowForUnseen(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record, last wal.Timeline,
) (election.Term, wal.Timeline) {
	if r == nil {
		return 0, v.skipForTakeover(ctx, me.Node, last)
	}
	voters, elected := append(election.NodesOf(votes), me.Node), v.req.Transition().Kind != election.Switchover
	informed := v.knowsLastPrimary(r, voters)
	if v.conf.SyncGuard && r.Synchronous() {
		rival := elected && election.VotedForAbsent(append([]election.Vote{me}, votes...))
		if informed && !rival {
			return 0, last
		}
		if nodes := v.databaseNodes(ctx); rival || r.SettledBy(append(action.Without(nodes, voters...), v.conf.SyncOutsiders...)) {
			last = election.SkipToOwnTimeline(last, me.Node, nodes)
		}
		return 0, last
	}
	if informed {
		return v.clockTermIf(elected && len(action.Without(v.req.Notify.Available, voters...)) > 0), last
	}
	if nodes := v.databaseNodes(ctx); len(action.Without(nodes, voters...)) > 0 {
		return v.records.TermByClock(), election.SkipToOwnTimeline(last, me.Node, nodes)
	}
	return v.clockTermIf(!slices.Contains(voters, r.LastToldToPromote())), last
}

func (v *Voter) clockTermIf(needed bool) election.Term {
	if needed {
		return v.records.TermByClock()
	}
	return 0
}

// databaseNodes returns the nodes that may run an instance. Without the CIB it returns Pacemaker's list, which also has those without data.
func (v *Voter) databaseNodes(ctx context.Context) []string {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	cib, err := v.crm.CIB(ctx)
	if err != nil {
		return v.req.Notify.Available
	}
	return cib.DatabaseNodes(v.req.Instance)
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
