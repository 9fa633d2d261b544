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
// With the guard the stored votes limit the term, so it is zero, but see sharesOnlyOutsiders. Without, it is from the
// clock if any node is absent: that node may have stored a record with such a term, even if it was never promoted.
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
		term := v.clockTermIf(v.sharesOnlyOutsiders(ctx, me, votes))
		if informed && !rival {
			return term, last
		}
		if nodes := v.databaseNodes(ctx); rival || r.SettledBy(append(action.Without(nodes, voters...), v.conf.SyncOutsiders...)) {
			last = election.SkipToOwnTimeline(last, me.Node, nodes)
		}
		return term, last
	}
	if informed {
		return v.clockTermIf(elected && len(action.Without(v.req.Notify.Available, voters...)) > 0), last
	}
	if nodes := v.databaseNodes(ctx); len(action.Without(nodes, voters...)) > 0 {
		return v.records.TermByClock(), election.SkipToOwnTimeline(last, me.Node, nodes)
	}
	return v.clockTermIf(!slices.Contains(voters, r.LastToldToPromote())), last
}

// sharesOnlyOutsiders reports whether the other of two nodes may have been elected without this one, as this one is now without it. An
// outsider stores no vote, so only the clock shows which election was the later one. An unbroken node's is the first in any case.
func (v *Voter) sharesOnlyOutsiders(ctx context.Context, me election.Vote, votes []election.Vote) bool {
	broken := me.Knowledge != nil && !me.Knowledge.Unbroken
	return len(v.conf.SyncOutsiders) > 0 && broken && len(votes) == 0 && len(v.databaseNodes(ctx)) == 2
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
