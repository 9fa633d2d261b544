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
// be in use. With a record, a promotion that skips any number begins one of its own, because no other node can tell how many it skips.
func (v *Voter) allowForUnseen(
	ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record, last wal.Timeline,
) (election.Term, wal.Timeline) {
	if r == nil {
		return 0, v.skipForTakeover(ctx, me.Node, last)
	}
	term, missed := v.mayHaveMissed(ctx, me, votes, r)
	if missed {
		last++ // that node may have begun the very next number
	}
	if last > me.Position.Timeline {
		last = election.SkipToOwnTimeline(last, me.Node, v.databaseNodes(ctx))
	}
	return term, last
}

// mayHaveMissed reports whether an absent node may have been promoted without this one's knowledge, and returns the term to begin.
//
// With the guard the stored votes limit the term, so it is zero, but see sharesOnlyOutsiders. Without, it is from the
// clock if any node is absent: that node may have stored a record with such a term, even if it was never promoted.
func (v *Voter) mayHaveMissed(ctx context.Context, me election.Vote, votes []election.Vote, r *election.Record) (election.Term, bool) {
	voters, elected := append(election.NodesOf(votes), me.Node), v.Req.Transition().Kind != election.Switchover
	informed := v.knowsLastPrimary(r, voters)
	if v.Conf.SyncGuard && r.Synchronous() {
		rival := elected && election.VotedForAbsent(append([]election.Vote{me}, votes...))
		return v.clockTermIf(v.sharesOnlyOutsiders(ctx, me, votes)),
			rival || !informed && r.SettledBy(append(action.Without(v.databaseNodes(ctx), voters...), v.Conf.SyncOutsiders...))
	}
	if informed {
		return v.clockTermIf(elected && len(action.Without(v.Req.Notify.Available, voters...)) > 0), false
	}
	absent := len(action.Without(v.databaseNodes(ctx), voters...)) > 0
	return v.clockTermIf(absent || !slices.Contains(voters, r.LastToldToPromote())), absent
}

// sharesOnlyOutsiders reports whether the other of two nodes may have been elected without this one, as this one is now without it. An
// outsider stores no vote, so only the clock shows which election was the later one. An unbroken node's is the first in any case.
func (v *Voter) sharesOnlyOutsiders(ctx context.Context, me election.Vote, votes []election.Vote) bool {
	broken := me.Knowledge != nil && !me.Knowledge.Unbroken
	return len(v.Conf.SyncOutsiders) > 0 && broken && len(votes) == 0 && len(v.databaseNodes(ctx)) == 2
}

func (v *Voter) clockTermIf(needed bool) election.Term {
	if needed {
		return v.Records.TermByClock()
	}
	return 0
}

// databaseNodes returns the nodes that may run an instance. Without the CIB it returns Pacemaker's list, which also has those without data.
func (v *Voter) databaseNodes(ctx context.Context) []string {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	cib, err := v.CRM.CIB(ctx)
	if err != nil {
		return v.Req.Notify.Available
	}
	return cib.DatabaseNodes(v.Req.Instance)
}

// knowsLastPrimary reports whether no promotion can have been missed. Either Pacemaker names an old primary that the record names, too,
// or that votes. Or it names none, and this node has followed the record's primary to its end.
func (v *Voter) knowsLastPrimary(r *election.Record, voters []string) bool {
	old := v.Req.Transition().OldPrimary
	if old == "" {
		return v.Records.LastSeen().ConfirmedTimeline == r.History.Timeline
	}
	return slices.Contains(slices.Concat(voters, r.Successors(), []string{r.Node}), old)
}
