package vote

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
)

// begin makes known that this node is about to begin a timeline, and skips the numbers
// that others have begun, as far as anybody knows. PostgreSQL tells timelines by their
// numbers and by where they fork, and could follow the wrong one of two.
//
// A setting of synchronous_standby_names that cannot be understood is no promotionEntry's, as
// long as the guard is on: noted as one that waits for nobody, it would let a later
// election lose what was acknowledged, and a rule of before may be another setting's. An
// empty setting is always understood, so this never stands in the way of asynchronous
// replication.
func (v *Voter) begin(ctx context.Context, me election.Vote, a approval, record *election.Record, known map[string]election.Knowledge, status pg.Status) error {
	votes := a.votes
	if err := v.checkNoNewWAL(ctx, me, votes, record); err != nil { // before anything is written down
		return err
	}
	if err := v.refuseLivePrimary(ctx, me, votes, record, status); err != nil {
		return err
	}
	rule, err := v.list.RuleOf(status.SynchronousStandbyNames, me.Node, v.req.Notify.Available, nil)
	if err != nil && v.conf.SyncGuard {
		return v.scores.BanSelf(ctx, me.Node, reason.SyncNames.Because(err, me.Node))
	}
	if err := v.checkConsent(ctx, record, me.Node, votes, known); err != nil {
		return err
	}
	last := max(election.HighestTimeline(me, votes, record), election.HighestTimelineBefore(a.term, record))
	for t := me.Position.Timeline + 1; t <= last; t++ {
		if err := v.db.SkipTimeline(ctx, t); err != nil {
			return reason.Promote.Because(err, v.conf.DataDir)
		}
		failpoint.Hit("promote-skipped")
	}
	v.background.Go(func() { v.scores.PreferSelf(ctx, me.Node, record) })
	next, recorded := record.Promoting(me, rule)
	next = next.Skipping(me.Position.Timeline, last)
	next = next.InTerm(max(a.term, v.unguardedTerm(me, votes, record))).WithPromotion(v.promotionEntry(me.Node, record, a.lost))
	if recorded {
		failpoint.Hit("promote-record")
		if err := v.records.WriteBegun(ctx, next); err != nil {
			return reason.RecordNotWritten.Because(err)
		}
	}
	if err := v.list.PrepareForPromotion(ctx, rule, record); err != nil {
		return reason.RecordNotWritten.Because(err)
	}
	if err := v.checkVotesUnchanged(ctx, votes); err != nil {
		return err
	}
	return v.checkNoNewWAL(ctx, me, votes, record)
}

// checkConsent refuses a promotionEntry while nodes that have not heard of it could hold another election. known is what the nodes had
// published when the promotionEntry began; a vote tells the same, and may be later.
func (v *Voter) checkConsent(ctx context.Context, record *election.Record, self string, votes []election.Vote, known map[string]election.Knowledge) error {
	if !v.conf.SyncGuard || !record.Synchronous() {
		return nil
	}
	if known == nil {
		return reason.VotesUnavailable.Because(ballot.ErrNoAnswer)
	}
	for _, other := range votes {
		if other.Knowledge != nil {
			known[other.Node] = *other.Knowledge
		}
	}
	if nodes := record.BlockingNodes(self, known); len(nodes) > 0 {
		return reason.VoteNotStored.Because(v.scores.Suspend(ctx, self), strings.Join(nodes, ", "))
	}
	return nil
}

// promotionEntry is what the cluster's record is to tell of the one that begins now.
func (v *Voter) promotionEntry(to string, before *election.Record, lost election.Loss) election.Promotion {
	t := v.req.Transition()
	p := election.Promotion{Time: v.host.Now().Unix(), From: v.cause.OldPrimary(t, before), To: to, Lost: lost}
	switch {
	case t.Kind == election.Switchover: // it has proved to hold everything
		p.Lost = election.Loss{Known: true, Settled: true}
	case t.Kind == election.Recovery && (p.Lost.Settled || !before.Synchronous()): // it has replayed its own, and no voter holds more
		p.Lost.Known, p.Lost.Settled = true, p.Lost.Settled || p.Lost.Bytes == 0
	}
	return p
}

// unguardedTerm is for an election that does not wait for votes. If this node has not followed the last primary to its end, that one
// may have gone on through promotions of its own, and may come back with their record.
func (v *Voter) unguardedTerm(me election.Vote, votes []election.Vote, r *election.Record) election.Term {
	if r == nil || v.conf.SyncGuard && r.Synchronous() || v.req.Transition().OldPrimary != "" ||
		v.records.LastSeen().ConfirmedTimeline == r.History.Timeline {
		return 0
	}
	if me.Node == r.LastToldToPromote() || slices.Contains(election.NodesOf(votes), r.LastToldToPromote()) {
		return 0
	}
	return v.records.TermByClock()
}
