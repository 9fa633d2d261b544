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
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/metadata"
)

// yieldToBetterCandidate passes the promotion to a node with more WAL before it begins.
//
// A refused promotion is a failure: Pacemaker restarts the instance, and only then promotes the other node. But if a
// score changes while notifications run, it aborts the transition and computes another ("Transient attribute change"),
// and nothing has failed. A vote may still be missing, or be from before this transition. Then the promotion begins,
// and Approve decides.
//
// Example: Pacemaker chooses n2 with LSN 100, and n3 votes LSN 200. n2 writes the scores of both nodes, and Pacemaker
// promotes n3 without restarting n2.
func (v *Voter) yieldToBetterCandidate(ctx context.Context, self string, t election.Transition) error {
	voters := action.Without(t.Voters, self)
	if len(voters) == 0 {
		return nil
	}
	var gathered evidence
	var own ballot.Own
	err := parallel.Both(
		func() { gathered = v.gatherFromStopped(ctx, self, t) },
		func() (err error) { own, err = v.Ballots.OwnVote(ctx, self); return err })
	if own.Vote.Inconsistent { // a promotion would shut down a standby that is not consistent
		return v.stepBack(ctx, self, "") // its monitors show why
	}

	// Read the votes only now: the other nodes take as long to vote, and earlier queries would compete with them for
	// the CPU.
	gathered.votes, gathered.votesErr = v.Ballots.EarlyVotes(ctx, voters)

	// While its attrd hangs, this node cannot lower its score, and Pacemaker would choose it again and again. A timeout
	// proves no hang if the notification's own time is over.
	if gathered.attrdHangs() && ctx.Err() == nil {
		v.Ballots.BanPromotion(ctx)
	}
	if err = cmp.Or(err, gathered.votesErr); err != nil || len(gathered.votes) < len(voters) {
		return err
	}
	gathered.known = own.Known
	q, err := v.question(ctx, own.Vote, own.Record, t, gathered)
	if err != nil {
		return err
	}
	return v.catchUpOrYield(ctx, q)
}

// catchUpOrYield acts on the complete votes. If the candidate has to catch up and cannot, it yields like any other
// candidate that is behind.
func (v *Voter) catchUpOrYield(ctx context.Context, q election.Question) error {
	self := q.Candidate.Node
	q, failure, err := v.catchUpFor(ctx, q)
	outcome, me := election.Decide(q), q.Candidate
	stuckBehind := failure != nil && outcome.Winner == ""
	if err != nil || stuckBehind {
		return v.stepBack(ctx, self, election.CatchUpFailed(cmp.Or(failure, err).Error()))
	}

	// Example: n1 has crashed and still replays its WAL, which alone has the last commits. The promotion of n2 would be
	// refused, and n2 restarted. With all scores suspended nothing fails, and the monitors nominate the winner after
	// the replay.
	if len(outcome.Replaying) > 0 && !slices.Contains(outcome.Replaying, self) {
		v.Status.Show(ctx, nodestatus.OfElection("", outcome.String(), outcome.Awaits))
		return errors.Join(v.Scores.SuspendAll(ctx, self), v.Scores.AwaitSuspended(ctx, self))
	}
	if outcome.Winner == "" || outcome.Winner == self {
		return nil
	}
	if outcome.AlreadyPrimary {
		v.Log.Infof("%s: stepping aside before the promotion begins", outcome)
	} else {
		v.Log.Infof("%s holds more WAL (%s) than this node (%s): stepping aside before the promotion begins",
			outcome.Winner, action.FormatPosition(outcome.Position), action.FormatPosition(me.Position))
	}
	v.Journal.NoteOutcome(outcome) // for pgsqlms explain, which says why another node was promoted
	failpoint.Hit("notify-aside")
	return v.Scores.PreferWinnerEarly(ctx, outcome.Winner, self)
}

// stepBack makes Pacemaker choose among the other nodes before this node's promotion begins, and shows why.
func (v *Voter) stepBack(ctx context.Context, self, why string) error {
	v.Status.ShowText(ctx, why)
	return errors.Join(v.Scores.SuspendSelfAndStopped(ctx, self), v.Scores.AwaitSuspended(ctx, self))
}

// yieldDuration is how long after a crash this node still lets another node win the election.
const yieldDuration = 10 * time.Second

// YieldAfterCrash gives up the role of a crashed primary that is up again, if the parameter after_crash asks for a
// failover. In that election this node votes like a node that cannot be promoted yet. In any later election it is a
// candidate like the others.
func (v *Voter) YieldAfterCrash(ctx context.Context) {
	v.State.Update(func(m *State) { m.WasPrimary, m.YieldedAt = true, v.Host.Now() })
	v.Log.Infof("this node was the primary and has crashed: "+
		"another node is promoted if the election allows it (after_crash=%s)", v.Conf.AfterCrash)
	v.WithdrawCandidacy(ctx)
}

// yields reports whether this is still the election in which this node has given up its role: no other node has been
// promoted since.
//
// Example: n1 crashes and yields to n2. Seconds later n2 is lost, and n3 is the candidate. n1 may now be the only node
// with the commits of n2, so it must be able to win.
func (v *Voter) yields(record *election.Record) bool {
	if !system.Within(v.Host, v.State.Get().YieldedAt, yieldDuration) {
		return false
	}
	return record == nil || record.LastToldToPromote() == v.Req.Node()
}

// WithdrawCandidacy keeps Pacemaker from promoting a crashed primary again. The node votes first, because with
// asynchronous replication it alone may have the last commits. Pacemaker then promotes the best standby, whose election
// decides whether to wait for this node.
func (v *Voter) WithdrawCandidacy(ctx context.Context) {
	own, err := v.Ballots.OwnVote(ctx, v.Req.Node())
	if err == nil {
		own.Vote.Replays = true // even if the replay has just ended: the role is about to move
		err = v.Ballots.VoteOnce(ctx, own.Vote)
	}
	v.Ballots.NoteUnpromptedVote()
	ctx, cancel := timing.ForSlowStep(ctx, timing.NotificationShare)
	defer cancel()
	record, unread := v.Records.Read(ctx)

	// With the guard, an election waits by itself if it needs the missing vote.
	guarded := unread == nil && v.Conf.SyncGuard && record.Synchronous()
	if err != nil && guarded {
		v.Log.Warnf("this node has not voted, and counts as absent in the election: %v", err)
		err = nil
	}

	// Without the guard, a missing vote is not awaited. Example: replication is asynchronous, and n1 cannot vote after
	// its crash. If n2 kept its score, it would be promoted at once, without the commits that only n1 has. So all
	// scores are suspended, as they are if after_crash asks for this node's recovery.
	if err != nil || v.Conf.AfterCrash == metadata.AfterCrashRecover {
		err = errors.Join(err, v.Scores.SuspendAll(ctx, v.Req.Node()))
	} else {
		err = v.Scores.SuspendSelf(ctx, v.Req.Node())
	}
	// Without the score in place Pacemaker would continue, and promote this node.
	if err = errors.Join(err, v.Scores.AwaitSuspended(ctx, v.Req.Node())); err != nil {
		v.Log.Warnf("Pacemaker may promote this node before it has replayed its WAL: %v", err)
	}
}
