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
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// Approve refuses a promotion that could lose commits which another node has. Otherwise it records that the promotion has begun, and
// the caller tells PostgreSQL to promote. The safety of a promotion rests on the order of these steps.
func (v *Voter) Approve(ctx context.Context, status query.Status) error {
	ctx = command.WithMaxTimeout(ctx, v.Req.Timeout)
	if !v.Req.Notify.Present() && v.Req.Node() == "" {
		return v.checkManualPromotion(status)
	}
	self, err := v.checkCandidate(ctx)
	if err != nil {
		return err
	}
	forced := v.usePermit(ctx)

	// 1. Halt the WAL receiver, vote, and read the other nodes' votes.
	t := v.Req.Transition()
	own, e, err := v.collectVotes(ctx, self, t)
	if err != nil {
		return err
	}
	record := own.Record

	// 2. Win the election, or prove in a switchover that this node has all WAL of the old primary.
	a, err := v.decideAndFetch(ctx, own.Vote, record, t, e)
	if err != nil {
		return err
	}
	if a.me.Unreplayed {
		return reason.CatchUpFailed.Because(v.Scores.SuspendSelfAndStopped(ctx, self))
	}

	// 3. Check that no primary is still at work, before anything is written.
	if err := v.checkNoNewWAL(ctx, a.me, a.votes, record); err != nil {
		return err
	}
	if err := v.refuseLivePrimary(ctx, a.me, a.votes, record, status); err != nil {
		return err
	}
	if err := v.refuseAfterTakeover(ctx, record); err != nil {
		return err
	}

	// 4. Check that a later election can know whom commits wait for, and cannot overlook this promotion.
	rule, err := v.ownRule(ctx, a.me.Node, status)
	if err != nil {
		return err
	}
	if a.alone = v.beginsAlone(ctx, rule, record, forced); a.alone {
		rule = election.AloneRule(a.me.Node)
	}
	if err := v.checkConsent(ctx, record, a.me.Node, a.votes, e.known); err != nil {
		return err
	}

	// 5. Take a timeline and a term that no other node can have used.
	term, last, err := v.skipUsedTimelines(ctx, a, record)
	if err != nil {
		return err
	}
	next := record.Promoting(a.me, rule)
	entry := v.promotionEntry(a.me, record, a.lost)
	entry.GivenUp = record.UnrecordedPromotions(a.me, a.votes, e.known, a.unnoticed)
	next = next.Skipping(a.me.Position.Timeline, last).InTerm(term).WithPromotion(entry)

	// 6. Write the record. Then check that the votes still hold, and that no WAL has arrived meanwhile.
	v.Records.NoteBegun(next)
	return v.recordAndRecheck(ctx, a, rule, record, next, e.known)
}

// checkCandidate returns this node's name, or refuses a promotion that no votes could allow.
func (v *Voter) checkCandidate(ctx context.Context) (self string, err error) {
	if !v.Req.Notify.Present() { // Pacemaker calls without lists: notify is off
		value, _ := v.Req.Meta("notify")
		return "", reason.NotifyDisabled.Because(v.Scores.SuspendAll(ctx, v.Req.Node()), value)
	}
	if err := v.Req.Notify.Problem(); err != nil {
		return "", reason.NotifyLists.Because(err)
	}
	if self, err = v.Req.NodeName(ctx); err != nil {
		return "", err
	}
	if !v.Nodes.MayBePrimary(ctx, self) {
		return "", v.Scores.BanSelf(ctx, self, reason.NeverPrimary.With(self))
	}
	return self, v.refuseFrozenMinority(ctx, v.Req.Transition())
}

// collectVotes returns the candidate's vote, and what the other nodes have published.
func (v *Voter) collectVotes(ctx context.Context, self string, t election.Transition) (own ballot.Own, e evidence, err error) {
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

// refuseFrozenMinority refuses a recovery if this partition has no quorum, and no-quorum-policy is freeze. Pacemaker still recovers a
// failed primary there, since its role does not rise (update_resource_action_runnable). That promotion would take the same serial and
// timeline as the majority's, and its record could replace theirs.
func (v *Voter) refuseFrozenMinority(ctx context.Context, t election.Transition) error {
	if t.Kind != election.Recovery {
		return nil
	}
	ctx, cancel := timing.Part(ctx, quorumShare)
	defer cancel()
	var cib crm.CIB
	var last error
	if err := timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) { cib, last = v.CRM.CIB(ctx); return last == nil, nil }); err != nil {
		return reason.QuorumUnknown.Because(cmp.Or(last, err))
	}
	if !cib.Quorum && cib.NoQuorumPolicy() == crm.NoQuorumFreeze {
		return reason.NoQuorum.With()
	}
	return nil
}

// checkManualPromotion checks a crm_resource --force-promote, where no other node can be asked for a vote. It refuses while
// WAL is streamed, since there is a primary then.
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

// awaitOwnVote renews the hold, and returns the candidate's vote. It waits for an instance that still replays
// its local WAL. It also retries errors: a promotion without its own vote suspends the scores of all nodes, and one slow
// process is no reason for that. After a timeout the next attempt gets more time. A record that cannot be parsed is not retried.
func (v *Voter) awaitOwnVote(ctx context.Context, self string) (own ballot.Own, err error) {
	if err := v.Receiver.Renew(ctx); err != nil {
		return own, err
	}
	wait, cancel := timing.Part(ctx, ownVoteShare)
	defer cancel()
	var last error
	patience := timing.AttrdTimeout
	err = timing.Poll(wait, ownVoteInterval, func() (bool, error) {
		if own, last = v.Ballots.OwnVote(command.WithMaxTimeout(ctx, patience), self); last == nil && own.Vote.Replays {
			last = ballot.ErrReplaying
		}
		switch {
		case last == nil && (!own.Record.Synchronous() || own.Known != nil):
			return true, nil
		case errors.Is(last, ballot.ErrReplaying):
			return false, nil
		case errors.Is(last, election.ErrRecord):
			return false, last
		case last == nil || query.IsTimeout(last): // without an error, attrd has not told what the nodes have stored
			patience = min(3*patience, v.Req.Timeout)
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
	ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence,
) (approval, error) {
	v.Log.Infof("%s: this node is the candidate, with WAL up to %s", t.Kind, action.FormatPosition(me.Position))
	v.Journal.NoteCandidate(t, me.Position, e.votes)
	if e.attrdHangs() || e.votesErr != nil && t.Kind != election.Switchover { // a switchover reads only once
		v.Ballots.BanPromotion(ctx)
	}
	if t.Kind == election.Switchover {
		old := demotedPrimary{Node: t.OldPrimary, End: e.ends[t.OldPrimary], MayBeFenced: v.Req.StopsInDoubt}
		prover := switchoverProver{Env: v.Env, Dir: v.Dir, Scores: v.Scores, Ballots: v.Ballots}
		unproved := prover.Check(ctx, me, record, old)
		return approval{me: me, votes: e.votes, hasAllWAL: true}, cmp.Or(unproved, e.votesErr)
	}
	return v.elect(ctx, me, record, t, e)
}

// approval is the result of decide for a promotion that may begin. A switchover has no question, term, loss or fetch.
type approval struct {
	me    election.Vote   // this node's, after any catch-up
	votes []election.Vote // those of the other nodes
	term  election.Term   // that the promotion begins; zero if it begins none
	lost  election.Loss   // what the election says that this node lacks
	fetch election.Fetch  // what this node must fetch first

	question  election.Question // of the election that this node has won
	unnoticed []string          // see election.Outcome.Unnoticed

	hasAllWAL bool // the old primary was shut down cleanly, and this node has reached the end of its WAL
	alone     bool // the promotion needs no synchronous standby; see beginsAlone
}
