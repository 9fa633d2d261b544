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
func (vt *Voter) BeforePromote(ctx context.Context) error {
	if err := vt.req.Notify.Problem(); err != nil {
		return err
	}
	noted := vt.NoteStops(vt.req.Notify.Promote)
	if vt.req.Transition().Kind == election.Switchover {
		return noted
	}
	return errors.Join(noted, parallel.Beside(func() { vt.cause.FindLater(ctx) }, func() error { return vt.castVote(ctx) }))
}

// castVote tells where this node's WAL ends. The candidate looks whether it should be one.
func (vt *Voter) castVote(ctx context.Context) error {
	self, t := vt.req.Node(), vt.req.Transition()
	if !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	release := vt.receiver.Release
	if vt.receiver.StaysHalted() { // from an earlier vote, until its log has been compared
		release = func() {}
	}
	halt := func() error {
		err := vt.receiver.HaltForVote(ctx)
		if err != nil {
			release()
			vt.ballots.Withdraw(ctx)
			return fmt.Errorf("this node cannot vote: %w", err)
		}
		return nil
	}
	spared := vt.receiver.CandidateWasLast() // by what this node remembers, which may be of a promotion before
	if !spared {
		if err := halt(); err != nil {
			return err
		}
	}
	if self == t.Candidate {
		return vt.yieldToBetterCandidate(ctx, self, t)
	}
	vote, free, err := vt.voteFor(ctx, t.Candidate)
	if spared && !free {
		if err := halt(); err != nil {
			return err
		}
		vote, free, err = vt.voteFor(ctx, t.Candidate)
	}
	if free {
		release()
	}
	if err != nil { // the receiver stays halted: it may hold more than the winner, and is compared with that one first
		vt.ballots.Withdraw(ctx)
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	vote.Replays = vote.Replays || system.Within(vt.host, vt.state.Get().Yielded, yieldedFor)
	if err := vt.ballots.PublishVote(ctx, vote); err != nil {
		return err
	}
	// A vote of its own accord is taken back by the monitor that finds it streaming, as it may from the candidate. This one is not.
	vt.ballots.NoteOnRequest()
	failpoint.Hit("notify-voted")
	return vt.ballots.AwaitVoteShown(ctx, vote)
}

// voteFor is this node's vote, and whether its WAL receiver may go on meanwhile.
func (vt *Voter) voteFor(ctx context.Context, candidate string) (vote election.Vote, free bool, err error) {
	vote, record, err := vt.ballots.OwnVote(ctx, vt.req.Node())
	return vote, err == nil && hold.MayStreamOn(record, candidate, vote), err
}

// WithdrawCandidacy is for a crashed primary that Pacemaker is about to promote again. Its vote is given first: with asynchronous
// replication it alone may hold the last commits. Then Pacemaker promotes the best standby, whose election decides
// whether that needs to wait for this node.
func (vt *Voter) WithdrawCandidacy(ctx context.Context) {
	vote, _, err := vt.ballots.OwnVote(ctx, vt.req.Node())
	if err == nil {
		vote.Replays = true // also where the replay has just ended: the role is on its way
		err = vt.ballots.VoteOnce(ctx, vote)
	}
	vt.ballots.NoteOwnAccord()
	ctx, cancel := context.WithTimeout(ctx, 3*timing.AttrdTimeout)
	defer cancel()
	record, unread := vt.records.Read(ctx)
	if err != nil && unread == nil && vt.conf.SyncGuard && record.Synchronous() {
		vt.log.Warnf("this node has not voted, and counts as absent in the election: %v", err)
		err = nil
	}
	if err != nil || vt.conf.AfterCrash == metadata.AfterCrashRecover {
		err = errors.Join(err, vt.scores.Suspend(ctx, vt.req.Node()))
	} else {
		err = vt.crm.SetScore(ctx, vt.req.Node(), vt.req.Instance, election.ScoreBannedHeld)
	}
	// Without the score in place Pacemaker would go on to promote this node.
	if err = errors.Join(err, vt.scores.Await(ctx, vt.req.Node(), election.ScoreBannedHeld)); err != nil {
		vt.log.Warnf("Pacemaker may promote this node before it has replayed its WAL: %v", err)
	}
}

// YieldAfterCrash is for a crashed primary that is up again, where the parameter after_crash wants another node promoted. In that
// election it votes as a node does that cannot be promoted yet; in any later one it is a candidate as the others are.
func (vt *Voter) YieldAfterCrash(ctx context.Context) {
	vt.state.Update(func(m *State) { m.WasPrimary, m.Yielded = true, vt.host.Now() })
	vt.log.Infof("this node was the primary and has crashed: another node is promoted if the election allows it (after_crash=%s)", vt.conf.AfterCrash)
	vt.WithdrawCandidacy(ctx)
}

// yieldedFor is how long after a crash this node still lets another one win the election.
const yieldedFor = 10 * time.Second
