package vote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/metadata"
)

// BeforePromote prepares the election. A switchover has none: it needs the old primary's word only.
func (v *Voter) BeforePromote(ctx context.Context) error {
	if err := v.req.Notify.Problem(); err != nil {
		return err
	}
	noted := v.NoteStops(v.req.Notify.Promote)
	if v.req.Transition().Kind == election.Switchover {
		return noted
	}
	return errors.Join(noted, parallel.Beside(func() { v.cause.FindLater(ctx) }, func() error { return v.castVote(ctx) }))
}

// castVote tells where this node's WAL ends. The candidate looks whether it should be one.
func (v *Voter) castVote(ctx context.Context) error {
	self, t := v.req.Node(), v.req.Transition()
	if !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	release := v.receiver.Release
	if v.receiver.StaysHalted() { // from an earlier own, until its log has been compared
		release = func() {}
	}
	halt := func() error {
		err := v.receiver.HaltForVote(ctx)
		if err != nil {
			release()
			v.ballots.Withdraw(ctx)
			return fmt.Errorf("this node cannot vote: %w", err)
		}
		return nil
	}
	skipHalt := v.receiver.CandidateWasLast() // by what this node remembers, which may be of a promotionEntry before
	if !skipHalt {
		if err := halt(); err != nil {
			return err
		}
	}
	if self == t.Candidate {
		return v.yieldToBetterCandidate(ctx, self, t)
	}
	own, mayStream, err := v.voteFor(ctx, t.Candidate)
	if skipHalt && !mayStream {
		if err := halt(); err != nil {
			return err
		}
		own, mayStream, err = v.voteFor(ctx, t.Candidate)
	}
	if mayStream {
		release()
	}
	if err != nil { // the receiver stays halted: it may hold more than the winner, and is compared with that one first
		v.ballots.Withdraw(ctx)
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	own.Replays = own.Replays || system.Within(v.host, v.state.Get().YieldedAt, yieldDuration)
	if err := v.ballots.PublishVote(ctx, own); err != nil {
		return err
	}
	// A own of its own accord is taken back by the monitor that finds it streaming, as it may from the candidate. This one is not.
	v.ballots.NoteRequestedVote()
	failpoint.Hit("notify-voted")
	return v.ballots.AwaitPublished(ctx, own)
}

// voteFor is this node's own, and whether its WAL receiver may go on meanwhile.
func (v *Voter) voteFor(ctx context.Context, candidate string) (own election.Vote, mayStream bool, err error) {
	own, record, err := v.ballots.OwnVote(ctx, v.req.Node())
	return own, err == nil && hold.MayStreamOn(record, candidate, own), err
}

// WithdrawCandidacy is for a crashed primary that Pacemaker is about to promote again. Its own is given first: with asynchronous
// replication it alone may hold the last commits. Then Pacemaker promotes the best standby, whose election decides
// whether that needs to wait for this node.
func (v *Voter) WithdrawCandidacy(ctx context.Context) {
	own, _, err := v.ballots.OwnVote(ctx, v.req.Node())
	if err == nil {
		own.Replays = true // also where the replay has just ended: the role is on its way
		err = v.ballots.VoteOnce(ctx, own)
	}
	v.ballots.NoteUnpromptedVote()
	ctx, cancel := context.WithTimeout(ctx, 3*timing.AttrdTimeout)
	defer cancel()
	record, unread := v.records.Read(ctx)
	if err != nil && unread == nil && v.conf.SyncGuard && record.Synchronous() {
		v.log.Warnf("this node has not voted, and counts as absent in the election: %v", err)
		err = nil
	}
	if err != nil || v.conf.AfterCrash == metadata.AfterCrashRecover {
		err = errors.Join(err, v.scores.Suspend(ctx, v.req.Node()))
	} else {
		err = v.crm.SetScore(ctx, v.req.Node(), v.req.Instance, election.ScoreBannedHeld)
	}
	// Without the score in place Pacemaker would go on to promote this node.
	if err = errors.Join(err, v.scores.Await(ctx, v.req.Node(), election.ScoreBannedHeld)); err != nil {
		v.log.Warnf("Pacemaker may promote this node before it has replayed its WAL: %v", err)
	}
}

// YieldAfterCrash is for a crashed primary that is up again, where the parameter after_crash wants another node promoted. In that
// election it votes as a node does that cannot be promoted yet; in any later one it is a candidate as the others are.
func (v *Voter) YieldAfterCrash(ctx context.Context) {
	v.state.Update(func(m *State) { m.WasPrimary, m.YieldedAt = true, v.host.Now() })
	v.log.Infof("this node was the primary and has crashed: another node is promoted if the election allows it (after_crash=%s)", v.conf.AfterCrash)
	v.WithdrawCandidacy(ctx)
}

// yieldDuration is how long after a crash this node still lets another one win the election.
const yieldDuration = 10 * time.Second
