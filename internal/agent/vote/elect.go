package vote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Prepare refuses a promotion that could lose what another node holds, and makes one
// that may go on known to the cluster.
func (vt *Voter) Prepare(ctx context.Context, status pg.Status) error {
	if !vt.req.Notify.Present() {
		if vt.req.Node() != "" { // the cluster asks, and says nothing: notify is off
			v, _ := vt.req.Meta("notify")
			return reason.NotifyDisabled.Because(vt.scores.Suspend(ctx, vt.req.Node()), v)
		}
		return vt.mayPromoteByHand(status)
	}
	if err := vt.req.Notify.Problem(); err != nil {
		return reason.NotifyLists.Because(err)
	}
	self, err := vt.req.NodeName(ctx)
	if err != nil {
		return err
	}
	t := vt.req.Transition()
	var me election.Vote
	var record *election.Record
	var told evidence
	err = parallel.Beside(
		func() { told = vt.gather(ctx, self, t) },
		func() (err error) { me, record, err = vt.awaitOwnVote(ctx, self); return err })
	if err != nil {
		return reason.OwnPositionUnknown.Because(errors.Join(err, vt.scores.Suspend(ctx, self)))
	}
	votes, err := vt.decide(ctx, me, record, t, told)
	if err != nil {
		return err
	}
	return vt.begin(ctx, me, votes, record, told.known, status)
}

// mayPromoteByHand is for crm_resource --force-promote, where no other node can be
// asked for a vote. As long as WAL comes in, there is a primary.
func (vt *Voter) mayPromoteByHand(status pg.Status) error {
	if status.Receiver != nil && status.Receiver.Status == "streaming" {
		return reason.ManualPromotion.With(vt.conf.DataDir)
	}
	vt.log.Warnf("promoted by hand: no node was asked whether it holds more WAL")
	return nil
}

// evidence is what other nodes have told, for a promotion to be judged by.
type evidence struct {
	votes []election.Vote
	asked error // what went wrong with the votes

	witnesses []election.Vote // stopped standbys that this node has summoned

	known map[string]election.Knowledge // what the nodes have stored; nil where that could not be asked

	// Where the WAL of each demoted primary ended, by now.
	ends     map[string]wal.Position
	endAsked error
}

// gather asks for what does not hang on what this node holds.
func (vt *Voter) gather(ctx context.Context, self string, t election.Transition) (e evidence) {
	votes := vt.ballots.Votes
	if t.Kind == election.Switchover { // where nobody has to vote
		votes = vt.ballots.PresentTimelines
	}
	return vt.gatherWith(ctx, self, t, votes)
}

func (vt *Voter) gatherWith(ctx context.Context, self string, t election.Transition, votes func(context.Context, []string) ([]election.Vote, error)) (e evidence) {
	var running sync.WaitGroup
	running.Go(func() { e.ends, e.endAsked = vt.ballots.ShutdownLSNs(ctx) })
	running.Go(func() {
		if known, err := vt.records.Published(ctx); err == nil {
			e.known = known
		}
	})
	running.Go(func() { // without them the election waits
		e.witnesses, _ = vt.ballots.Witnesses(ctx, self, append([]string{t.OldPrimary}, t.Voters...))
	})
	e.votes, e.asked = votes(ctx, action.Without(t.Voters, self))
	running.Wait()
	return e
}

// decide says whether this kind of promotion is safe. It returns the votes it was told of.
func (vt *Voter) decide(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) ([]election.Vote, error) {
	vt.log.Infof("%s: this node is the candidate, with WAL up to %s", t.Kind, action.FormatPosition(me.Position))
	vt.journal.NoteCandidate(t, me.Position, told.votes)
	if told.hangs() || told.asked != nil && t.Kind != election.Switchover { // a switchover asks once only
		vt.banPromotion(ctx)
	}
	if t.Kind == election.Switchover {
		if !record.Follows(me) {
			return nil, vt.scores.BanSelf(ctx, me, reason.ForeignHistory.With("this node has left the cluster's timelines, it is at "+action.FormatPosition(me.Position)))
		}
		if began := record.TimelineBegunBy(t.OldPrimary); me.Position.Timeline < began {
			return nil, vt.scores.BanSelf(ctx, me, reason.ForeignHistory.With(fmt.Sprintf(
				"this node has nothing of what %s wrote on timeline %d, it is at %s", t.OldPrimary, began, action.FormatPosition(me.Position))))
		}
		return told.votes, cmp.Or(vt.maySwitchOver(ctx, me, t.OldPrimary, told), told.asked)
	}
	return vt.elect(ctx, me, record, t, told)
}

// maySwitchOver needs proof that the candidate holds everything the old primary
// wrote. Nobody else can then hold more.
func (vt *Voter) maySwitchOver(ctx context.Context, me election.Vote, old string, told evidence) error {
	end, verdict, err := vt.awaitEnd(ctx, me, old, told)
	switch verdict {
	case election.Complete:
		return nil
	case election.Incomplete:
		return vt.scores.BanSelf(ctx, me, reason.SwitchoverCancelled.With(action.FormatPosition(me.Position), old, action.FormatPosition(end)))
	}
	return vt.mayFollowSilent(ctx, me, old, err)
}

// mayFollowSilent is for an old primary that published nothing, as PAF does not: its
// last record was the checkpoint of its shutdown, so the candidate's must be one.
func (vt *Voter) mayFollowSilent(ctx context.Context, me election.Vote, old string, silence error) error {
	if vt.StopsInDoubt { // a fenced primary is silent, too, and may have acknowledged commits after that checkpoint
		return vt.scores.BanSelf(ctx, me, reason.SwitchoverOrFenced.Because(silence, old, vt.dir.Name()))
	}
	complete, err := vt.db.EndsWithShutdown(ctx, me.Position)
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if vote, ok, _ := vt.ballots.Position(wait, old, ballot.AttrVote); ok && election.Compare(me.Position, vote) == election.Incomplete {
		return vt.scores.BanSelf(ctx, me, reason.SwitchoverCancelled.With(action.FormatPosition(me.Position), old, action.FormatPosition(vote)))
	}
	if err != nil || !complete {
		return vt.scores.BanSelf(ctx, me, reason.SwitchoverUnproved.Because(errors.Join(silence, err), old, timing.AttrdTimeout, action.FormatPosition(me.Position)))
	}
	vt.log.Warnf("the old primary %s did not say where its WAL ends (is it run by PAF?); the last record here, before %s, is a shutdown checkpoint",
		old, action.FormatPosition(me.Position))
	return nil
}

// awaitEnd waits for what the old primary published in its demotion, where it has not been
// told yet.
func (vt *Voter) awaitEnd(ctx context.Context, me election.Vote, old string, told evidence) (end wal.Position, v election.Verdict, err error) {
	if v = election.Compare(me.Position, told.ends[old]); v != election.Unknown {
		return told.ends[old], v, nil
	}
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var last error
	err = timing.Poll(wait, timing.AttrdPollInterval, func() (bool, error) {
		var ok bool
		if end, ok, last = vt.ballots.Position(wait, old, ballot.AttrShutdown); last != nil || !ok {
			return false, nil
		}
		v = election.Compare(me.Position, end)
		return v != election.Unknown, nil
	})
	if last != nil {
		err = last
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil // said by the reason itself
	}
	return end, v, err
}

// elect counts the votes of the nodes that run an instance. The promotion goes to the
// one that holds the most WAL of the cluster's own lineage, and waits when a vote is
// missing without which an acknowledged commit might be lost.
func (vt *Voter) elect(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) ([]election.Vote, error) {
	if told.asked != nil {
		return nil, reason.VotesUnavailable.Because(told.asked)
	}
	q, err := vt.question(ctx, me, record, t, told)
	if err != nil {
		return nil, reason.VotesUnavailable.Because(err)
	}
	o := election.Confirm(q)
	vt.log.Infof("%s", o)
	vt.tellOutcome(o)
	switch {
	case o.Winner == me.Node:
		vt.term = o.Term
		return q.Others, nil
	case o.Winner != "":
		err := vt.scores.PreferWinner(ctx, o.Winner, me.Node, vt.scores.LosersScore(ctx, o.Winner, me.Node))
		if o.AlreadyPrimary {
			return nil, reason.PrimaryRuns.Because(err, o.Winner)
		}
		return nil, reason.BetterCandidate.Because(err, o.Winner, action.FormatPosition(o.Position), action.FormatPosition(me.Position))
	}
	return nil, vt.await(ctx, o)
}

// termUnguarded is for an election that does not wait for votes. If this node has not followed the last primary to its end, that one
// may have gone on through promotions of its own, and may come back with their record.
func (vt *Voter) termUnguarded(me election.Vote, votes []election.Vote, r *election.Record) election.Term {
	if r == nil || vt.conf.SyncGuard && r.Synchronous() || vt.req.Transition().OldPrimary != "" || vt.records.LastSeen().ConfirmedTimeline == r.History.Timeline {
		return 0
	}
	if me.Node == r.LastToldToPromote() || slices.Contains(election.NodesOf(votes), r.LastToldToPromote()) {
		return 0
	}
	return vt.records.TermByClock()
}

// question is the election's. An old primary that was stopped cleanly counts as a voter
// that cannot win.
func (vt *Voter) question(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) (q election.Question, err error) {
	if told.endAsked != nil {
		vt.log.Infof("the end of the WAL of the old primary is not known: %v", told.endAsked)
	}
	q = election.Question{
		Candidate: me, Others: slices.Concat(told.votes, told.witnesses), Record: vt.list.RecordForElection(ctx, me.Node, record),
		OldPrimary: t.OldPrimary, End: told.ends[t.OldPrimary], Guard: vt.conf.SyncGuard, Waiting: vt.conf.ReplayWait(),
	}
	if t.Kind == election.Handover && q.End.Timeline == me.Position.Timeline {
		if k := told.known[t.OldPrimary]; len(k.VotedFor) == 0 || k.Prefers(me.Node, told.votes) {
			q.Others = append(q.Others, told.voteByEnd(t.OldPrimary, me))
		}
	} else if v, found := told.stoppedPrimary(me, record, t.Voters); found && t.OldPrimary == "" {
		q.Others, q.End = append(q.Others, v), v.Position
	}
	q.Setup, err = vt.Setup(ctx, record, append([]election.Vote{me}, q.Others...))
	return q, err
}

// voteByEnd is the vote of an old primary that has published where its WAL ends, on the candidate's timeline.
func (e evidence) voteByEnd(node string, me election.Vote) election.Vote {
	v := election.Vote{Node: node, Position: e.ends[node], History: me.History, Serial: me.Serial, Witness: true}
	if k, found := e.known[node]; found {
		v.Knowledge = &k
	}
	return v
}

// shutdownRecord is more bytes than the record of a shutdown checkpoint takes, with the header of a page in between.
const shutdownRecord = 256

// stoppedPrimary is the vote of the record's primary after a handover whose transition was begun anew: Pacemaker names no old
// primary then. It counts until another promotion has begun, and not if the candidate holds WAL from after that shutdown, as
// when somebody has started the old primary by hand. Nor while another of its candidates is silent: it is summoned then.
func (e evidence) stoppedPrimary(me election.Vote, record *election.Record, running []string) (election.Vote, bool) {
	if record == nil || len(record.Next) > 0 || slices.Contains(running, record.Node) {
		return election.Vote{}, false
	}
	end, k := e.ends[record.Node], e.known[record.Node]
	valid := k.Prefers(me.Node, e.votes) && k.Version.Serial == record.Serial &&
		end.Timeline == record.History.Timeline && end.Timeline == me.Position.Timeline && me.Position.LSN < end.LSN+shutdownRecord
	return e.voteByEnd(record.Node, me), valid
}

// await takes the promotion off Pacemaker's list until somebody comes back.
func (vt *Voter) await(ctx context.Context, o election.Outcome) error {
	vt.status.ShowText(ctx, o.String())
	err := vt.scores.Suspend(ctx, vt.req.CachedNodeName())
	if len(o.Outside) > 0 {
		return reason.FollowsOutside.Because(err, o)
	}
	if len(o.Replaying) > 0 {
		return reason.AwaitsReplay.Because(err, o)
	}
	if len(o.Awaits) == 0 {
		return reason.ForeignHistory.Because(err, o)
	}
	return reason.AwaitsVotes.Because(err, o)
}

// tellOutcome keeps what an election knows of what its winner lacks.
func (vt *Voter) tellOutcome(o election.Outcome) {
	vt.journal.NoteOutcome(o)
	vt.lost = election.Loss{Bytes: o.MayBeLost, Known: o.MayBeLost > 0, Settled: o.Settled && !o.Unproved}
}

// Setup is what an election has to know of the cluster.
func (vt *Voter) Setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	s := election.Setup{SyncMode: election.SyncModeOf(vt.conf.Sync)}
	if s.SyncMode == election.Fixed || !vt.conf.SyncGuard || !record.NeedsNodes(votes) {
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := vt.crm.CIB(ctx)
	if err != nil {
		return s, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	s.Nodes = cib.DatabaseNodes(vt.req.Instance)
	return s, nil
}

// ownVotePart is the part of a promotion's time in which the instance may still find out
// what it holds; what is left is for the promotion.
const ownVotePart = 0.5

// ownVotePatience is how long whatever else goes wrong is taken for something that passes:
// five times what one question to the cluster may take. ownVoteEvery is the pause between
// two attempts.
const (
	ownVotePatience = 5 * timing.AttrdTimeout
	ownVoteEvery    = timing.ConnectInterval
)

// awaitOwnVote waits for an instance that still replays what it found at its start, and
// tries again what fails: a promotion that cannot count its own vote takes the scores of
// all nodes away, which one slow process is no reason for. A record that is not to be
// understood does not pass.
func (vt *Voter) awaitOwnVote(ctx context.Context, self string) (v election.Vote, r *election.Record, err error) {
	if err := vt.receiver.Renew(ctx); err != nil {
		return v, r, err
	}
	wait, cancel := timing.Part(ctx, ownVotePart)
	defer cancel()
	var asked error
	var failing time.Time // since when
	err = timing.Poll(wait, ownVoteEvery, func() (bool, error) {
		if v, r, asked = vt.ballots.OwnVote(ctx, self); asked == nil && v.Replays {
			asked = ballot.ErrReplaying
		}
		switch {
		case asked == nil:
			return true, nil
		case errors.Is(asked, ballot.ErrReplaying):
			failing = time.Time{}
			return false, nil
		case errors.Is(asked, election.ErrRecord):
			return false, asked
		case failing.IsZero():
			failing = time.Now()
		case time.Since(failing) > ownVotePatience:
			return false, asked
		}
		vt.log.Infof("this node cannot tell yet how much WAL it holds: %v", asked)
		return false, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && asked != nil {
		err = asked
	}
	return v, r, err
}
