package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// prePromote is the phase of the vote.
const prePromote = "pre-promote"

// postPromote is the phase after which the virtual IP of a switchover arrives.
const postPromote = "post-promote"

// postStop is the phase in which a primary that keeps its list of standbys learns that one is gone.
const postStop = "post-stop"

// phases has what to do in a notification, by its phase. In the others there is nothing to do.
var phases = map[string]func(*agent, context.Context) error{
	"pre-start":  func(a *agent, ctx context.Context) error { return a.records.beforeStart(ctx) },
	"pre-demote": (*agent).beforeDemote,
	prePromote:   func(a *agent, ctx context.Context) error { return a.voter.beforePromote(ctx) },
	postPromote:  func(a *agent, ctx context.Context) error { return a.standby.afterPromote(ctx) },
	postStop:     func(a *agent, ctx context.Context) error { return a.list.afterStop(ctx) },
}

// idle says whether a request is a notification that asks for nothing. Most do, Pacemaker waits
// for each on all nodes, and clients wait for Pacemaker: so not even the parameters are read.
func idle(r ocf.Request) bool {
	if r.Action != metadata.Notify {
		return false
	}
	phase := r.Notify.Phase()
	if phase == prePromote { // in a switchover nobody votes
		return r.Notify.Problem() == nil && !hasStopsToNote(r, r.Notify.Promote) && election.Classify(lists(r.Notify)).Kind == election.Switchover
	}
	if phase == postPromote {
		return !mayCascade(r)
	}
	if keeps, _ := r.Param(metadata.Sync); phase == postStop {
		return keeps == "" || !slices.Contains(r.Notify.Promoted, r.Node())
	}
	return phases[phase] == nil
}

// notify prepares the actions of a transition. Pacemaker ignores its result, so it
// always succeeds, and what promote must know travels in private attributes. All other
// actions of a transition wait for it, so it does nothing that can wait: the clean-up
// after a promotion is left to the new primary's monitors.
func (a *agent) notify(ctx context.Context) (ocf.ExitCode, error) {
	if err := phases[a.req.Notify.Phase()](a, ctx); err != nil { // the others are idle
		a.log.Warnf("notification %s: %v", a.req.Notify.Phase(), err)
		a.journal.troubled(err)
	}
	return ocf.Success, nil
}

// beforeDemote is for what a demotion and a promotion would have to wait for, as long as
// clients can still write.
func (a *agent) beforeDemote(ctx context.Context) error {
	noted := a.voter.noteStops(a.req.Notify.Demote)
	a.cause.findLater(ctx)
	role := errors.Join(a.primary.settleTwoPrimaries(ctx), a.scores.keepRole(ctx))
	var vote error
	checkpoint := sideBySide(
		func() { vote = errors.Join(a.records.consentToMove(ctx), a.ballots.voteForPAF(ctx, a.req.Node())) },
		func() error { return a.checkpoint(ctx) })
	return errors.Join(noted, role, vote, checkpoint)
}

const (
	// shortCheckpoint is one after which the shutdown's will be short, too: between the two
	// less is written than before this one.
	shortCheckpoint = 200 * time.Millisecond

	// checkpoints is how many are made at most. Each one that follows has only to write
	// what became dirty during the one before.
	checkpoints = 3
)

// checkpoint makes a primary that is to be demoted write its dirty buffers, so that the
// shutdown has little left to write. One that took long is followed by another one, as long
// as half of the action's time is left and another node waits for the role.
func (a *agent) checkpoint(ctx context.Context) error {
	if !slices.Contains(a.req.Notify.Demote, a.req.Node()) || a.storage.hasHung() {
		return nil
	}
	conn, err := a.server.connectToPrimary(ctx)
	if err != nil {
		a.log.Infof("no checkpoint before the demotion: %v", err)
		return nil
	}
	defer conn.Close()
	failpoint.Hit("notify-checkpoint")
	return checkpointOften(ctx, conn, func() bool { return time.Until(a.req.Deadline) >= a.req.Timeout/2 && a.req.hasSuccessor() })
}

// checkpointOften leaves a shutdown little to write. another says whether there is time for one more.
func checkpointOften(ctx context.Context, conn system.Conn, another func() bool) error {
	for range checkpoints {
		began := time.Now()
		if err := conn.Checkpoint(ctx); err != nil {
			return err
		}
		if time.Since(began) < shortCheckpoint || !another() {
			break
		}
	}
	return nil
}

// hasSuccessor says whether another node is promoted next. Where nobody is, what is written
// until the demotion is lost to most, and that should not be put off.
func (rq *request) hasSuccessor() bool {
	return len(without(rq.Notify.Promote, rq.Node())) > 0
}

// connectToPrimary gives up soon on one that hangs: the transition waits for it.
func (srv *serverControl) connectToPrimary(ctx context.Context) (system.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	conn, err := srv.db.Connect(ctx)
	if err != nil {
		return nil, err
	}
	inRecovery, err := conn.InRecovery(ctx)
	if err == nil && inRecovery {
		err = errors.New("it is a standby")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// beforePromote prepares the election. A switchover has none: it needs the old primary's word only.
func (vt *electionVoter) beforePromote(ctx context.Context) error {
	if err := vt.req.Notify.Problem(); err != nil {
		return err
	}
	noted := vt.noteStops(vt.req.Notify.Promote)
	if vt.req.transition().Kind == election.Switchover {
		return noted
	}
	return errors.Join(noted, sideBySide(func() { vt.cause.findLater(ctx) }, func() error { return vt.castVote(ctx) }))
}

// castVote tells where this node's WAL ends. The candidate looks whether it should be one.
func (vt *electionVoter) castVote(ctx context.Context) error {
	self, t := vt.req.Node(), vt.req.transition()
	if !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	release := vt.receiver.release
	if vt.receiver.staysHalted() { // from an earlier vote, until its log has been compared
		release = func() {}
	}
	halt := func() error {
		err := vt.receiver.haltForVote(ctx)
		if err != nil {
			release()
			vt.ballots.withdraw(ctx)
			return fmt.Errorf("this node cannot vote: %w", err)
		}
		return nil
	}
	spared := vt.receiver.candidateWasLast() // by what this node remembers, which may be of a promotion before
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
		vt.ballots.withdraw(ctx)
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	vote.Replays = vote.Replays || system.Within(vt.host, vt.state.get().Yielded, yieldedFor)
	if err := vt.ballots.publishVote(ctx, vote); err != nil {
		return err
	}
	// A vote of its own accord is taken back by the monitor that finds it streaming, as it may from the candidate. This one is not.
	vt.ballots.noteOnRequest()
	failpoint.Hit("notify-voted")
	return vt.ballots.awaitVoteShown(ctx, vote)
}

// voteFor is this node's vote, and whether its WAL receiver may go on meanwhile.
func (vt *electionVoter) voteFor(ctx context.Context, candidate string) (vote election.Vote, free bool, err error) {
	vote, record, err := vt.ballots.ownVote(ctx, vt.req.Node())
	return vote, err == nil && mayStreamOn(record, candidate, vote), err
}

// awaitVoteShown waits until both parts of a vote can be read back.
func (bl *ballotBox) awaitVoteShown(ctx context.Context, v election.Vote) error {
	return forEach([][2]string{{attrBallot, v.Ballot()}, {attrVote, v.Position.String()}}, func(part [2]string) error {
		return bl.peers.awaitAttribute(ctx, v.Node, bl.req.attribute(part[0]), part[1])
	})
}

// voteForPAF is for a switchover's candidate that runs PAF: it wants a vote from every node,
// none of which holds more than it does after the old primary's clean shutdown. Given before
// that, with the WAL there is by then, it costs the clients no time. The ballot, of no record,
// keeps it from being counted in a later election.
func (bl *ballotBox) voteForPAF(ctx context.Context, self string) error {
	t := bl.req.transition()
	if bl.req.Notify.Problem() != nil || t.Kind != election.Switchover || self == t.Candidate || !slices.Contains(t.Voters, self) {
		return nil
	}
	failpoint.Hit("notify-vote")
	s, err := bl.db.Standing(ctx)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	v, err := bl.voteOf(self, s)
	if err != nil {
		return fmt.Errorf("this node cannot vote: %w", err)
	}
	return bl.publishVote(ctx, v)
}

// awaitAttribute waits until a value can be read back: attrd answers an update before
// it is applied, and until then a vote from an earlier transition stands there.
func (pv *peerView) awaitAttribute(ctx context.Context, node, name, want string) error {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	return poll(ctx, attrdPollInterval, func() (bool, error) {
		value, ok, err := pv.crm.Private(ctx, node, name)
		return ok && value == want, err
	})
}
