package vote

import (
	"cmp"
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// Approve refuses a promotion that could lose commits which another node has. Otherwise it records that the promotion
// has begun, and the caller tells PostgreSQL to promote. The safety of a promotion rests on the order of these steps.
//
// Step 3 comes before the record is written. If the record showed a promotion that is then refused for a wrong fencing
// (invariant 5), later elections would have to allow for a primary that never existed.
//
// No later monitor can repeat a step of a promotion, so a slow tool may use the promotion's time instead of its usual
// short timeout.
func (v *Voter) Approve(ctx context.Context, status query.Status) error {
	ctx = runner.WithMaxTimeout(ctx, v.Req.Timeout)
	if !v.Req.Notify.Present() && v.Req.Node() == "" { // run by hand
		return v.checkManualPromotion(status)
	}
	self, err := v.checkCandidate(ctx)
	if err != nil {
		return err
	}
	forced := v.usePermit(ctx)

	// 1. Halt the WAL receiver, vote, and read the other nodes' votes.
	t := v.Req.Transition()
	own, gathered, err := v.collectVotes(ctx, self, t)
	if err != nil {
		return err
	}
	record := own.Record

	// 2. Win the election, or prove in a switchover that this node has all WAL of the old primary.
	approved, err := v.decideAndFetch(ctx, own.Vote, record, t, gathered)
	if err != nil {
		return err
	}

	// Fetched WAL counts for the vote, but a promotion does not reliably replay it. Example: n2 fetches the WAL from
	// LSN 100 to LSN 200, and wins with it. Promoted now, n2 might begin its timeline at LSN 100.
	if approved.me.Unreplayed {
		return reason.CatchUpFailed.Because(v.Scores.SuspendSelfAndStopped(ctx, self))
	}

	// 3. Check that no primary is still at work, before anything is written.
	if err := v.checkNoNewWAL(ctx, approved.me, approved.votes, record); err != nil {
		return err
	}
	if err := v.refuseLivePrimary(ctx, approved.me, approved.votes, record, status); err != nil {
		return err
	}
	if err := v.refuseAfterTakeover(ctx, record); err != nil {
		return err
	}

	// 4. Check that a later election can know whom commits wait for, and cannot overlook this promotion.
	rule, err := v.ownRule(ctx, approved.me.Node, status)
	if err != nil {
		return err
	}
	if approved.alone = v.beginsAlone(ctx, rule, record, forced); approved.alone {
		rule = election.AloneRule(approved.me.Node)
	}
	if err := v.checkConsent(ctx, record, approved.me.Node, approved.votes, gathered.known); err != nil {
		return err
	}

	// 5. Take a timeline and a term that no other node can have used.
	term, last, err := v.skipUsedTimelines(ctx, approved, record)
	if err != nil {
		return err
	}
	next := record.Promoting(approved.me, rule)
	entry := v.promotionEntry(approved.me, record, approved.lost)
	entry.GivenUp = record.UnrecordedPromotions(approved.me, approved.votes, gathered.known, approved.unnoticed)
	next = next.Skipping(approved.me.Position.Timeline, last).InTerm(term).WithPromotion(entry)

	// 6. Write the record. Then check that the votes still hold, and that no WAL has arrived meanwhile. In the other
	// order, the hold of n3 could run out between the check and the write, and n3 could confirm a commit of n1 that n2
	// lacks.
	v.Records.NoteBegun(next)
	return v.recordAndRecheck(ctx, approved, rule, record, next, gathered.known)
}

// checkCandidate returns this node's name, or refuses a promotion that no votes could allow.
func (v *Voter) checkCandidate(ctx context.Context) (self string, err error) {
	// Pacemaker passes no lists if the clone's notify is off. Then no node has voted, and no other candidate would fare
	// better, so the scores of all nodes are suspended.
	if !v.Req.Notify.Present() {
		value, _ := v.Req.Meta("notify")
		return "", reason.NotifyDisabled.Because(v.Scores.SuspendAll(ctx, v.Req.Node()), value)
	}

	// The lists say who votes. If n3 were missing from them, n2 would not read the vote of n3, and without the guard n2
	// would win although n3 has more WAL.
	if err := v.Req.Notify.Problem(); err != nil {
		return "", reason.NotifyLists.Because(err)
	}
	if self, err = v.Req.NodeName(ctx); err != nil {
		return "", err
	}

	// Pacemaker may choose a node that must not be the primary, such as a delayed standby with an old score.
	if !v.Nodes.MayBePrimary(ctx, self) {
		return "", v.Scores.BanSelf(ctx, self, reason.NeverPrimary.With(self))
	}
	return self, v.refuseFrozenMinority(ctx, v.Req.Transition())
}

// collectVotes returns the candidate's vote, and what the other nodes have published.
func (v *Voter) collectVotes(
	ctx context.Context, self string, t election.Transition,
) (own ballot.Own, e evidence, err error) {
	err = parallel.Both(
		func() { e = v.gather(ctx, self, t) },
		func() (err error) { own, err = v.awaitOwnVote(ctx, self); return err })
	if err != nil {
		return own, e, reason.OwnPositionUnknown.Because(errors.Join(err, v.Scores.SuspendAll(ctx, self)))
	}
	e.known = own.Known
	return own, e, nil
}

// quorumShare is the share of a promotion's time that the CIB gets to tell whether there is a quorum.
const quorumShare = 0.25

// refuseFrozenMinority refuses a recovery if this partition has no quorum, and no-quorum-policy is freeze. Pacemaker
// still recovers a failed primary there, since its role does not rise (update_resource_action_runnable).
//
// Example: n1 is cut off, and its PostgreSQL crashes. Pacemaker on n1 promotes n1 again, while n2 and n3 elect n2. Both
// promotions would take the same serial and timeline, and the record of n1 could later replace the record of n2.
func (v *Voter) refuseFrozenMinority(ctx context.Context, t election.Transition) error {
	if t.Kind != election.Recovery {
		return nil
	}
	ctx, cancel := timing.Part(ctx, quorumShare)
	defer cancel()
	var cib crm.CIB
	var last error
	err := timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		cib, last = v.CRM.CIB(ctx)
		return last == nil, nil
	})
	if err != nil { // without an answer, this partition may be the minority
		return reason.QuorumUnknown.Because(cmp.Or(last, err))
	}
	if !cib.Quorum && cib.NoQuorumPolicy() == crm.NoQuorumFreeze {
		return reason.NoQuorum.With()
	}
	return nil
}

// checkManualPromotion checks a crm_resource --force-promote, where no other node can be asked for a vote. It refuses
// while WAL is streamed. Example: an administrator runs the command on n2, which streams from n1. Nothing demotes n1,
// so there would be two primaries.
func (v *Voter) checkManualPromotion(status query.Status) error {
	if status.Receiver != nil && status.Receiver.Status == "streaming" {
		return reason.ManualPromotion.With(v.Conf.DataDir)
	}
	v.Log.Warnf("promoted by hand: no node was asked whether it holds more WAL")
	return nil
}

// ownVoteShare is the share of a promotion's time that the instance gets to find the end of its WAL.
const ownVoteShare = 0.5

// ownVoteInterval is the pause between two attempts.
const ownVoteInterval = timing.ConnectInterval

// awaitOwnVote renews the hold, and returns the candidate's vote. It waits for an instance that still replays its local
// WAL. It also retries errors: a promotion without its own vote suspends the scores of all nodes, and one slow process
// is no reason for that. After a timeout the next attempt gets more time. A record that cannot be parsed is not
// retried.
func (v *Voter) awaitOwnVote(ctx context.Context, self string) (own ballot.Own, err error) {
	if err := v.Receiver.Renew(ctx); err != nil {
		return own, err
	}
	wait, cancel := timing.Part(ctx, ownVoteShare)
	defer cancel()
	var last error
	maxTimeout := timing.AttrdTimeout
	err = timing.Poll(wait, ownVoteInterval, func() (bool, error) {
		own, last = v.Ballots.OwnVote(runner.WithMaxTimeout(ctx, maxTimeout), self)
		if last == nil && own.Vote.Replays {
			last = ballot.ErrReplaying
		}

		// With synchronous replication, checkConsent needs the other nodes' stored summaries.
		lacksSummaries := last == nil && own.Record.Synchronous() && own.Known == nil
		switch {
		case last == nil && !lacksSummaries:
			return true, nil
		case errors.Is(last, ballot.ErrReplaying):
			return false, nil
		case errors.Is(last, election.ErrRecord):
			return false, last
		case lacksSummaries || query.IsTimeout(last):
			maxTimeout = min(3*maxTimeout, v.Req.Timeout)
		}
		v.Log.Infof("this node's vote is not complete yet: %v", cmp.Or(last, ballot.ErrNoAnswer))
		return false, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = last
	}
	return own, err
}

// decide returns an error unless the promotion is safe.
func (v *Voter) decide(
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, gathered evidence,
) (approval, error) {
	v.Log.Infof("%s: this node is the candidate, with WAL up to %s", t.Kind, action.FormatPosition(me.Position))
	v.Journal.NoteCandidate(t, me.Position, gathered.votes)

	// A node that cannot reach its attrd cannot lower its score either. Example: attrd hangs on n2. Pacemaker would
	// choose n2 again after each refusal, and never n3. So a constraint bans n2. A switchover reads the votes only
	// once, and one error proves no lasting failure.
	failedRepeatedly := gathered.votesErr != nil && t.Kind != election.Switchover
	if gathered.attrdHangs() || failedRepeatedly {
		v.Ballots.BanPromotion(ctx)
	}
	if t.Kind == election.Switchover {
		old := demotedPrimary{Node: t.OldPrimary, End: gathered.ends[t.OldPrimary], MayBeFenced: v.Req.StopsInDoubt}
		prover := switchoverProver{Env: v.Env, Dir: v.Dir, Server: v.Server, Scores: v.Scores, Ballots: v.Ballots}
		unproved := prover.Check(ctx, me, record, old)
		return approval{me: me, votes: gathered.votes, hasAllWAL: true}, cmp.Or(unproved, gathered.votesErr)
	}
	return v.elect(ctx, me, record, t, gathered)
}

// approval is the result of decide for a promotion that may begin. A switchover has no question, term, loss or fetch.
type approval struct {
	me    election.Vote   // this node's, after any catch-up
	votes []election.Vote // the votes of the other nodes
	term  election.Term   // that the promotion begins; zero if it begins none
	lost  election.Loss   // what the election says that this node lacks
	fetch election.Fetch  // what this node must fetch first

	question  election.Question // of the election that this node has won
	unnoticed []string          // see election.Outcome.Unnoticed

	hasAllWAL bool // the old primary was shut down cleanly, and this node has reached the end of its WAL
	alone     bool // the promotion needs no synchronous standby; see beginsAlone
}
