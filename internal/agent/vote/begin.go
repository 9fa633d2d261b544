package vote

import (
	"cmp"
	"context"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// ownRule returns whom commits will wait for after this node's promotion.
//
// While sync_guard is on, it refuses a synchronous_standby_names that cannot be parsed. Recorded as waiting for nobody, that
// would let a later election lose acknowledged commits, and an earlier rule may belong to another setting. An empty setting
// always parses, so asynchronous replication is never refused for this.
func (v *Voter) ownRule(ctx context.Context, self string, status query.Status) (election.Rule, error) {
	rule, err := v.List.RuleOf(status.SynchronousStandbyNames, self, v.Req.Notify.Available, nil)
	if err != nil && v.Conf.SyncGuard {
		return rule, v.Scores.BanSelf(ctx, self, reason.SyncNames.Because(err, self))
	}
	return rule, nil
}

// skipUsedTimelines makes PostgreSQL skip the timeline numbers that other nodes may have used, and returns the promotion's term and the
// last of those numbers. PostgreSQL identifies a timeline by its number and its switch point, and could follow the wrong one of two.
func (v *Voter) skipUsedTimelines(ctx context.Context, a approval, record *election.Record) (election.Term, wal.Timeline, error) {
	term, last := v.numbering(ctx, a, record).Choose()
	for t := a.me.Position.Timeline + 1; t <= last; t++ {
		if err := v.DB.SkipTimeline(ctx, t); err != nil {
			return 0, 0, reason.Promote.Because(err, v.Conf.DataDir)
		}
		failpoint.Hit("promote-skipped")
	}
	return term, last, nil
}

// recordAndRecheck replaces the record by next, checks again that the promotion is safe, and then has the scores written.
func (v *Voter) recordAndRecheck(
	ctx context.Context, a approval, rule election.Rule, record *election.Record, next election.Record, known map[string]election.StoredSummary,
) error {
	if !v.leaveUnwritten(ctx, a, record, next, known) {
		defer v.preferSelf(ctx, a.me.Node, record) // also after a refusal: the score of a stopped old primary would hold up the next promotion
		if record != nil {
			if err := v.Records.WriteBegun(ctx, next); err != nil {
				return reason.RecordNotWritten.Because(err)
			}
		}
	}
	if a.alone && v.Records.Stored().Record.SamePromotion(&next) { // without the guard, a failure of the disk has not stopped it
		v.List.BeginAlone(ctx, a.me.Node)
	} else if err := v.List.PrepareForPromotion(ctx, rule, record); err != nil {
		return reason.RecordNotWritten.Because(err)
	}
	if err := v.checkVotesUnchanged(ctx, a); err != nil {
		return err
	}
	return v.checkNoNewWAL(ctx, a.me, a.votes, record)
}

// leaveUnwritten stores next on this node alone, and reports whether it has. A record or a score in the CIB aborts Pacemaker's
// transition, and the virtual IP has to wait for another one. So both are left to the first monitor if the old primary is down with no
// more WAL than this node, commits need nothing of that monitor, and the stored votes stand in for the record.
func (v *Voter) leaveUnwritten(ctx context.Context, a approval, record *election.Record, next election.Record, known map[string]election.StoredSummary) bool {
	if record == nil {
		return false
	}
	failpoint.Hit("promote-record")
	t := v.Req.Transition()
	planned := a.hasAllWAL && t.OldPrimary == record.Node && v.Conf.SyncGuard && next.CanCommitWith(t.Voters)
	return planned && record.MayLeaveUnwritten(next, known, t.Voters...) && v.Records.StoreUnwritten(ctx, next)
}

// preferSelf writes the scores while PostgreSQL is promoted, unless abandonPromotion has suspended them. That is soon enough: the DC
// awaits this action before it computes another transition, and the action awaits the scores.
func (v *Voter) preferSelf(ctx context.Context, self string, record *election.Record) {
	if v.abandoned {
		return
	}
	t := v.Req.Transition()
	old := t.OldPrimary
	if record != nil {
		old = cmp.Or(old, record.Node) // if the transition was aborted after the demotion, Pacemaker names no old primary
	}
	v.Background.Go(func() { v.Scores.PreferSelf(ctx, self, old, t.Voters) })
}

// checkConsent refuses a promotion while nodes that do not know of it could hold another election. known is what the nodes had
// published when the promotion began; a vote carries the same information, and may be newer.
func (v *Voter) checkConsent(
	ctx context.Context, record *election.Record, self string, votes []election.Vote, known map[string]election.StoredSummary,
) error {
	if !v.Conf.SyncGuard || !record.Synchronous() {
		return nil
	}
	if known == nil {
		return reason.VotesUnavailable.Because(ballot.ErrNoAnswer)
	}
	for _, other := range votes {
		if other.StoredSummary != nil {
			known[other.Node] = *other.StoredSummary
		}
	}
	if nodes := record.BlockingNodes(self, known, v.Conf.SyncOutsiders...); len(nodes) > 0 {
		return reason.VoteNotStored.Because(v.Scores.SuspendAll(ctx, self), strings.Join(nodes, ", "))
	}
	return nil
}

// promotionEntry returns the record's entry for the promotion that begins now.
func (v *Voter) promotionEntry(me election.Vote, before *election.Record, lost election.Loss) election.Promotion {
	t := v.Req.Transition().ByRecord(before, me)
	p := election.Promotion{Time: v.Host.Now().Unix(), From: v.Cause.OldPrimary(t, before), To: me.Node, Lost: lost, Forced: v.State.Get().Permitted && !lost.Settled}
	switch {
	case t.Kind == election.Switchover: // the candidate is proved to have all WAL
		p.Lost = election.Loss{Known: true, Settled: true}
	case t.Kind == election.Recovery && (p.Lost.Settled || !before.Synchronous()): // replayed, and no voter has more
		p.Lost.Known, p.Lost.Settled = true, p.Lost.Settled || p.Lost.Bytes == 0
	}
	return p
}
