package vote

import (
	"cmp"
	"context"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/failpoint"
)

// ownRule returns the rule by which commits will wait after this node's promotion.
//
// While the guard is on, it refuses a synchronous_standby_names that cannot be parsed. Example: n2 is promoted with a
// setting that the agent does not understand, and the record says that its commits wait for no standby. n3 alone
// confirms a commit. Then n2 is lost, and n3 fails to vote. The election would not wait for n3, and would promote n1
// without the commit.
//
// An earlier rule is no substitute, because it may belong to another setting. An empty setting always parses, so
// asynchronous replication is never refused for this.
func (v *Voter) ownRule(ctx context.Context, self string, status query.Status) (election.Rule, error) {
	rule, err := v.List.RuleOf(status.SynchronousStandbyNames, self, v.Req.Notify.Available, nil)
	if err != nil && v.Conf.SyncGuard {
		return rule, v.Scores.BanSelf(ctx, self, reason.SyncNames.Because(err, self))
	}
	return rule, nil
}

// skipUsedTimelines makes PostgreSQL skip the timeline numbers that other nodes may have used, and returns the
// promotion's term and the last skipped number. PostgreSQL identifies a timeline by its number and its switch point.
//
// Example: n3 begins timeline 6 at LSN 200, and is lost before any node has its history file. n2 is promoted at
// LSN 200, too. If n2 also began timeline 6, nothing would show that n3 has diverged, and n3 would apply the WAL of n2
// on top of its own.
//
// Without skipping, only the agent could tell the two timelines apart: neither PostgreSQL nor the archive could.
func (v *Voter) skipUsedTimelines(
	ctx context.Context, a approval, record *election.Record,
) (election.Term, wal.Timeline, error) {
	term, last := v.numbering(ctx, a, record).Choose()
	for t := a.me.Position.Timeline + 1; t <= last; t++ {
		if err := v.DB.SkipTimeline(ctx, t); err != nil {
			return 0, 0, reason.Promote.Because(err, v.Conf.DataDir)
		}
		failpoint.Hit("promote-skipped")
	}
	return term, last, nil
}

// recordAndRecheck replaces the record by next, checks again that the promotion is safe, and then has the scores
// written.
func (v *Voter) recordAndRecheck(
	ctx context.Context, approved approval, rule election.Rule, record *election.Record, next election.Record,
	known map[string]election.StoredSummary,
) error {
	if !v.leaveUnwritten(ctx, approved, record, next, known) {
		// The scores are written even after a refusal: the score of a stopped old primary would hold up the next
		// promotion.
		defer v.preferSelf(ctx, approved.me.Node, record)
		if record != nil {
			// A promotion that cannot be recorded is refused. Example: n2 is promoted, acknowledges commits, and is
			// lost before its first monitor. Without this write, the commits would be on a timeline that the record
			// does not know.
			if err := v.Records.WriteBegun(ctx, next); err != nil {
				return reason.RecordNotWritten.Because(err)
			}
		}
	}

	// The list is emptied only if this node's own disk has the record which says so. Without the guard, a failure of
	// the disk has not stopped the promotion before this point.
	if approved.alone && v.Records.Stored().Record.SamePromotion(&next) {
		v.List.BeginAlone(ctx, approved.me.Node)
	} else if err := v.List.PrepareForPromotion(ctx, rule, record); err != nil {
		return reason.RecordNotWritten.Because(err)
	}
	if err := v.checkVotesUnchanged(ctx, approved); err != nil {
		return err
	}
	return v.checkNoNewWAL(ctx, approved.me, approved.votes, record)
}

// leaveUnwritten stores next on this node alone, and reports whether it has. The record and the scores are then left to
// the new primary's first monitor.
//
// Either write to the CIB aborts Pacemaker's transition, and the virtual IP has to wait for another transition. If the
// old primary's node is the DC and shuts down, the virtual IP even waits for the next DC. With asynchronous replication
// or beside PAF no votes are stored, so the promote action writes the record and the scores itself.
func (v *Voter) leaveUnwritten(
	ctx context.Context, a approval, record *election.Record, next election.Record,
	known map[string]election.StoredSummary,
) bool {
	if record == nil {
		return false
	}
	failpoint.Hit("promote-record")
	t := v.Req.Transition()

	// The record's primary must be down, with no more WAL than this node. Once Pacemaker shows this node as promoted, a
	// voter extends its hold only if the record shows that promotion, too. Without the record, the hold could run out
	// while the old primary still runs (wrong fencing, invariant 5).
	primaryIsDown := a.hasAllWAL && t.OldPrimary == record.Node

	// If too few standbys run, commits wait for the monitor's writes in any case, and nothing is gained.
	planned := primaryIsDown && v.Conf.SyncGuard && next.CanCommitWith(t.Voters)
	if !planned || !record.MayLeaveUnwritten(next, known, t.Voters...) {
		return false
	}

	// If this node's disk fails to store the record, the CIB must get it, or no copy would show the promotion.
	return v.Records.StoreUnwritten(ctx, next)
}

// preferSelf writes the scores while PostgreSQL is promoted, unless abandonPromotion has suspended them. That is soon
// enough: the DC awaits this action before it computes another transition, and the action awaits the scores.
func (v *Voter) preferSelf(ctx context.Context, self string, record *election.Record) {
	// Example: n2 finds that n1 still sends WAL, and suspends all scores. A new score for n2 would make Pacemaker
	// repeat the promotion beside n1.
	if v.abandoned {
		return
	}
	t := v.Req.Transition()
	old := t.OldPrimary
	if record != nil {
		// If the transition was aborted after the demotion, Pacemaker names no old primary.
		old = cmp.Or(old, record.Node)
	}
	v.Background.Go(func() { v.Scores.PreferSelf(ctx, self, old, t.Voters) })
}

// checkConsent refuses a promotion while nodes that do not know of it could hold another election. known has the stored
// summaries that the nodes had published when the promotion began.
//
// Example: commits wait for ANY 2 (n2, n3), so one vote settles the rule. n1 is lost, and n3 misses the notification.
// If n2 were promoted and the CIB lost that write, n3 could later be elected by its own vote, with no reason to doubt
// its record.
func (v *Voter) checkConsent(
	ctx context.Context, record *election.Record, self string, votes []election.Vote,
	known map[string]election.StoredSummary,
) error {
	if !v.Conf.SyncGuard || !record.Synchronous() {
		return nil
	}
	if known == nil { // no summary was read, so no node would seem to block the promotion
		return reason.VotesUnavailable.Because(ballot.ErrNoAnswer)
	}

	// A vote carries a summary, too, which may be newer. Example: n3 stores its vote for n2 just after n2 has read the
	// summaries. By the older summary, n3 would block a promotion for which it has voted.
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
	entry := election.Promotion{
		Time: v.Host.Now().Unix(), From: v.Cause.OldPrimary(t, before), To: me.Node, Lost: lost,

		// Forced keeps the automatic repair away from the nodes that were left behind: they may have the only copy of
		// acknowledged commits. If the votes have settled the rules after all, the permit has cost no commit.
		Forced: v.State.Get().Permitted && !lost.Settled,
	}
	noProofMissing := lost.Settled || !before.Synchronous()
	switch {
	case t.Kind == election.Switchover: // the candidate is proved to have all WAL
		entry.Lost = election.Loss{Known: true, Settled: true}
	case t.Kind == election.Recovery && noProofMissing: // the old primary has replayed its WAL, and no voter has more
		entry.Lost.Known, entry.Lost.Settled = true, entry.Lost.Settled || entry.Lost.Bytes == 0
	}
	return entry
}
