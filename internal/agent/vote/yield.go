package vote

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/metadata"
)

// yieldToBetterCandidate passes the promotion to a node with more WAL before it begins.
//
// A refused promotion is a failure: Pacemaker restarts the instance, and only then promotes the other node. But if a score
// changes while notifications run, it aborts the transition and computes another ("Transient attribute change"), and nothing
// has failed. A vote may still be missing, or be from before this transition. Then the promotion begins, and Approve decides.
func (v *Voter) yieldToBetterCandidate(ctx context.Context, self string, t election.Transition) error {
	voters := action.Without(t.Voters, self)
	if len(voters) == 0 {
		return nil
	}
	var e evidence
	var own ballot.Own
	err := parallel.Both(
		func() { e = v.gatherFromStopped(ctx, self, t) },
		func() (err error) { own, err = v.Ballots.OwnVote(ctx, self); return err })
	if own.Vote.Inconsistent {
		return v.stepBack(ctx, self, "") // its monitors show why
	}
	// Read the votes only now: the other nodes take as long to vote, and earlier queries would compete with them for the CPU.
	e.votes, e.votesErr = v.Ballots.EarlyVotes(ctx, voters)
	if e.attrdHangs() && ctx.Err() == nil { // otherwise the vote's time is over
		v.Ballots.BanPromotion(ctx)
	}
	if err = cmp.Or(err, e.votesErr); err != nil || len(e.votes) < len(voters) {
		return err
	}
	e.known = own.Known
	q, err := v.question(ctx, own.Vote, own.Record, t, e)
	if err != nil {
		return err
	}
	return v.catchUpOrYield(ctx, q)
}

// catchUpOrYield acts on the complete votes. If the candidate has to catch up and cannot, it yields like any other that is behind.
func (v *Voter) catchUpOrYield(ctx context.Context, q election.Question) error {
	self := q.Candidate.Node
	q, failure, err := v.catchUpFor(ctx, q)
	o, me := election.Decide(q), q.Candidate
	if err != nil || failure != nil && o.Winner == "" {
		return v.stepBack(ctx, self, election.CatchUpFailed(cmp.Or(failure, err).Error()))
	}
	if len(o.Replaying) > 0 && !slices.Contains(o.Replaying, self) {
		v.Status.Show(ctx, nodestatus.OfElection("", o.String(), o.Awaits))
		return errors.Join(v.Scores.SuspendAll(ctx, self), v.Scores.AwaitSuspended(ctx, self))
	}
	if o.Winner == "" || o.Winner == self {
		return nil
	}
	if o.AlreadyPrimary {
		v.Log.Infof("%s: stepping aside before the promotion begins", o)
	} else {
		v.Log.Infof("%s holds more WAL (%s) than this node (%s): stepping aside before the promotion begins",
			o.Winner, action.FormatPosition(o.Position), action.FormatPosition(me.Position))
	}
	v.Journal.NoteOutcome(o) // for pgsqlms explain, which says why another node was promoted
	failpoint.Hit("notify-aside")
	return v.Scores.PreferWinnerEarly(ctx, o.Winner, self)
}

// stepBack makes Pacemaker choose among the other nodes before this one's promotion begins, and shows why.
func (v *Voter) stepBack(ctx context.Context, self, why string) error {
	v.Status.ShowText(ctx, why)
	return errors.Join(v.Scores.SuspendSelfAndStopped(ctx, self), v.Scores.AwaitSuspended(ctx, self))
}

// yieldDuration is how long after a crash this node still lets another one win the election.
const yieldDuration = 10 * time.Second

// YieldAfterCrash gives up the role of a crashed primary that is up again, if the parameter after_crash asks for a failover.
// In that election this node votes like one that cannot be promoted yet; in any later one it is a candidate like the others.
func (v *Voter) YieldAfterCrash(ctx context.Context) {
	v.State.Update(func(m *State) { m.WasPrimary, m.YieldedAt = true, v.Host.Now() })
	v.Log.Infof("this node was the primary and has crashed: another node is promoted if the election allows it (after_crash=%s)",
		v.Conf.AfterCrash)
	v.WithdrawCandidacy(ctx)
}

// yields reports whether this is still the election in which this node has given up its role: no other has been promoted since.
func (v *Voter) yields(record *election.Record) bool {
	return system.Within(v.Host, v.State.Get().YieldedAt, yieldDuration) && (record == nil || record.LastToldToPromote() == v.Req.Node())
}

// WithdrawCandidacy keeps Pacemaker from promoting a crashed primary again. The node votes first, because with asynchronous
// replication it alone may have the last commits. Pacemaker then promotes the best standby, whose election decides whether to
// wait for this node.
func (v *Voter) WithdrawCandidacy(ctx context.Context) {
	own, err := v.Ballots.OwnVote(ctx, v.Req.Node())
	if err == nil {
		own.Vote.Replays = true // also if the replay has just ended: the role is about to move
		err = v.Ballots.VoteOnce(ctx, own.Vote)
	}
	v.Ballots.NoteUnpromptedVote()
	ctx, cancel := timing.ForSlowStep(ctx, timing.NotificationShare)
	defer cancel()
	record, unread := v.Records.Read(ctx)
	if err != nil && unread == nil && v.Conf.SyncGuard && record.Synchronous() {
		v.Log.Warnf("this node has not voted, and counts as absent in the election: %v", err)
		err = nil
	}
	if err != nil || v.Conf.AfterCrash == metadata.AfterCrashRecover {
		err = errors.Join(err, v.Scores.SuspendAll(ctx, v.Req.Node()))
	} else {
		err = v.Scores.SuspendSelf(ctx, v.Req.Node())
	}
	// Without the score in place Pacemaker would go on to promote this node.
	if err = errors.Join(err, v.Scores.AwaitSuspended(ctx, v.Req.Node())); err != nil {
		v.Log.Warnf("Pacemaker may promote this node before it has replayed its WAL: %v", err)
	}
}
