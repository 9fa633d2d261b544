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

// Prepare refuses a promotionEntry that could lose what another node holds, and makes one
// that may go on known to the cluster.
func (v *Voter) Prepare(ctx context.Context, status pg.Status) error {
	if !v.req.Notify.Present() {
		if v.req.Node() != "" { // the cluster asks, and says nothing: notify is off
			value, _ := v.req.Meta("notify")
			return reason.NotifyDisabled.Because(v.scores.Suspend(ctx, v.req.Node()), value)
		}
		return v.checkManualPromotion(status)
	}
	if err := v.req.Notify.Problem(); err != nil {
		return reason.NotifyLists.Because(err)
	}
	self, err := v.req.NodeName(ctx)
	if err != nil {
		return err
	}
	t := v.req.Transition()
	var me election.Vote
	var record *election.Record
	var e evidence
	err = parallel.Beside(
		func() { e = v.gather(ctx, self, t) },
		func() (err error) { me, record, err = v.awaitOwnVote(ctx, self); return err })
	if err != nil {
		return reason.OwnPositionUnknown.Because(errors.Join(err, v.scores.Suspend(ctx, self)))
	}
	votes, err := v.decide(ctx, me, record, t, e)
	if err != nil {
		return err
	}
	return v.begin(ctx, me, votes, record, e.known, status)
}

// checkManualPromotion is for crm_resource --force-promote, where no other node can be
// votesErr for a vote. As long as WAL comes in, there is a primary.
func (v *Voter) checkManualPromotion(status pg.Status) error {
	if status.Receiver != nil && status.Receiver.Status == "streaming" {
		return reason.ManualPromotion.With(v.conf.DataDir)
	}
	v.log.Warnf("promoted by hand: no node was asked whether it holds more WAL")
	return nil
}

// evidence is what other nodes have e, for a promotionEntry to be judged by.
type evidence struct {
	votes    []election.Vote
	votesErr error // what went wrong with the votes

	offline []election.Vote // stopped standbys that this node has summoned

	known map[string]election.Knowledge // what the nodes have stored; nil where that could not be votesErr

	// Where the WAL of each demoted primary ended, by now.
	ends    map[string]wal.Position
	endsErr error
}

// gather asks for what does not hang on what this node holds.
func (v *Voter) gather(ctx context.Context, self string, t election.Transition) (e evidence) {
	votes := v.ballots.Votes
	if t.Kind == election.Switchover { // where nobody has to vote
		votes = v.ballots.PresentTimelines
	}
	return v.gatherWith(ctx, self, t, votes)
}

func (v *Voter) gatherWith(ctx context.Context, self string, t election.Transition, votes func(context.Context, []string) ([]election.Vote, error)) (e evidence) {
	var running sync.WaitGroup
	running.Go(func() { e.ends, e.endsErr = v.ballots.ShutdownLSNs(ctx) })
	running.Go(func() {
		if known, err := v.records.Published(ctx); err == nil {
			e.known = known
		}
	})
	running.Go(func() { // without them the election waits
		e.offline, _ = v.ballots.OfflineVotes(ctx, self, append([]string{t.OldPrimary}, t.Voters...))
	})
	e.votes, e.votesErr = votes(ctx, action.Without(t.Voters, self))
	running.Wait()
	return e
}

// decide says whether this kind of promotionEntry is safe. It returns the votes it was e of.
func (v *Voter) decide(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence) ([]election.Vote, error) {
	v.log.Infof("%s: this node is the candidate, with WAL up to %s", t.Kind, action.FormatPosition(me.Position))
	v.journal.NoteCandidate(t, me.Position, e.votes)
	if e.attrdHangs() || e.votesErr != nil && t.Kind != election.Switchover { // a switchover asks once only
		v.banPromotion(ctx)
	}
	if t.Kind == election.Switchover {
		if !record.Follows(me) {
			return nil, v.scores.BanSelf(ctx, me, reason.ForeignHistory.With("this node has left the cluster's timelines, it is at "+action.FormatPosition(me.Position)))
		}
		if began := record.TimelineBegunBy(t.OldPrimary); me.Position.Timeline < began {
			return nil, v.scores.BanSelf(ctx, me, reason.ForeignHistory.With(fmt.Sprintf(
				"this node has nothing of what %s wrote on timeline %d, it is at %s", t.OldPrimary, began, action.FormatPosition(me.Position))))
		}
		return e.votes, cmp.Or(v.checkSwitchover(ctx, me, t.OldPrimary, e), e.votesErr)
	}
	return v.elect(ctx, me, record, t, e)
}

// checkSwitchover needs proof that the candidate holds everything the old primary
// wrote. Nobody else can then hold more.
func (v *Voter) checkSwitchover(ctx context.Context, me election.Vote, old string, e evidence) error {
	end, verdict, err := v.awaitShutdownLSN(ctx, me, old, e)
	switch verdict {
	case election.Complete:
		return nil
	case election.Incomplete:
		return v.scores.BanSelf(ctx, me, reason.SwitchoverCancelled.With(action.FormatPosition(me.Position), old, action.FormatPosition(end)))
	}
	return v.checkShutdownCheckpoint(ctx, me, old, err)
}

// checkShutdownCheckpoint is for an old primary that published nothing, as PAF does not: its
// last record was the checkpoint of its shutdown, so the candidate's must be one.
func (v *Voter) checkShutdownCheckpoint(ctx context.Context, me election.Vote, old string, noLSN error) error {
	if v.StopsInDoubt { // a fenced primary is silent, too, and may have acknowledged commits after that checkpoint
		return v.scores.BanSelf(ctx, me, reason.SwitchoverOrFenced.Because(noLSN, old, v.dir.Name()))
	}
	complete, err := v.db.EndsWithShutdown(ctx, me.Position)
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if vote, ok, _ := v.ballots.Position(wait, old, ballot.AttrVote); ok && election.Compare(me.Position, vote) == election.Incomplete {
		return v.scores.BanSelf(ctx, me, reason.SwitchoverCancelled.With(action.FormatPosition(me.Position), old, action.FormatPosition(vote)))
	}
	if err != nil || !complete {
		return v.scores.BanSelf(ctx, me, reason.SwitchoverUnproved.Because(errors.Join(noLSN, err), old, timing.AttrdTimeout, action.FormatPosition(me.Position)))
	}
	v.log.Warnf("the old primary %s did not say where its WAL ends (is it run by PAF?); the last record here, before %s, is a shutdown checkpoint",
		old, action.FormatPosition(me.Position))
	return nil
}

// awaitShutdownLSN waits for what the old primary published in its demotion, where it has not been
// e yet.
func (v *Voter) awaitShutdownLSN(ctx context.Context, me election.Vote, old string, e evidence) (end wal.Position, verdict election.Verdict, err error) {
	if verdict = election.Compare(me.Position, e.ends[old]); verdict != election.Unknown {
		return e.ends[old], verdict, nil
	}
	wait, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	var last error
	err = timing.Poll(wait, timing.AttrdPollInterval, func() (bool, error) {
		var ok bool
		if end, ok, last = v.ballots.Position(wait, old, ballot.AttrShutdown); last != nil || !ok {
			return false, nil
		}
		verdict = election.Compare(me.Position, end)
		return verdict != election.Unknown, nil
	})
	if last != nil {
		err = last
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = nil // said by the reason itself
	}
	return end, verdict, err
}

// elect counts the votes of the nodes that run an instance. The promotionEntry goes to the
// one that holds the most WAL of the cluster's own lineage, and waits when a vote is
// missing without which an acknowledged commit might be lost.
func (v *Voter) elect(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence) ([]election.Vote, error) {
	if e.votesErr != nil {
		return nil, reason.VotesUnavailable.Because(e.votesErr)
	}
	q, err := v.question(ctx, me, record, t, e)
	if err != nil {
		return nil, reason.VotesUnavailable.Because(err)
	}
	o := election.Confirm(q)
	v.log.Infof("%s", o)
	v.tellOutcome(o)
	switch {
	case o.Winner == me.Node:
		v.term = o.Term
		return q.Others, nil
	case o.Winner != "":
		err := v.scores.PreferWinner(ctx, o.Winner, me.Node, v.scores.LosersScore(ctx, o.Winner, me.Node))
		if o.AlreadyPrimary {
			return nil, reason.PrimaryRuns.Because(err, o.Winner)
		}
		return nil, reason.BetterCandidate.Because(err, o.Winner, action.FormatPosition(o.Position), action.FormatPosition(me.Position))
	}
	return nil, v.suspendElection(ctx, o)
}

// unguardedTerm is for an election that does not wait for votes. If this node has not followed the last primary to its end, that one
// may have gone on through promotions of its own, and may come back with their record.
func (v *Voter) unguardedTerm(me election.Vote, votes []election.Vote, r *election.Record) election.Term {
	if r == nil || v.conf.SyncGuard && r.Synchronous() || v.req.Transition().OldPrimary != "" || v.records.LastSeen().ConfirmedTimeline == r.History.Timeline {
		return 0
	}
	if me.Node == r.LastToldToPromote() || slices.Contains(election.NodesOf(votes), r.LastToldToPromote()) {
		return 0
	}
	return v.records.TermByClock()
}

// question is the election's. An old primary that was stopped cleanly counts as a voter
// that cannot win.
func (v *Voter) question(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, e evidence) (q election.Question, err error) {
	if e.endsErr != nil {
		v.log.Infof("the end of the WAL of the old primary is not known: %v", e.endsErr)
	}
	q = election.Question{
		Candidate: me, Others: slices.Concat(e.votes, e.offline), Record: v.list.RecordForElection(ctx, me.Node, record),
		OldPrimary: t.OldPrimary, End: e.ends[t.OldPrimary], Guard: v.conf.SyncGuard, Waiting: v.conf.ReplayWait(),
	}
	if t.Kind == election.Handover && q.End.Timeline == me.Position.Timeline {
		if k := e.known[t.OldPrimary]; len(k.VotedFor) == 0 || k.Prefers(me.Node, e.votes) {
			q.Others = append(q.Others, e.voteAtShutdown(t.OldPrimary, me))
		}
	} else if old, found := e.stoppedPrimary(me, record, t.Voters); found && t.OldPrimary == "" {
		q.Others, q.End = append(q.Others, old), old.Position
	}
	q.Setup, err = v.Setup(ctx, record, append([]election.Vote{me}, q.Others...))
	return q, err
}

// voteAtShutdown is the vote of an old primary that has published where its WAL ends, on the candidate's timeline.
func (e evidence) voteAtShutdown(node string, me election.Vote) election.Vote {
	v := election.Vote{Node: node, Position: e.ends[node], History: me.History, Serial: me.Serial, Witness: true}
	if k, found := e.known[node]; found {
		v.Knowledge = &k
	}
	return v
}

// maxShutdownRecordSize is more bytes than the record of a shutdown checkpoint takes, with the header of a page in between.
const maxShutdownRecordSize = 256

// stoppedPrimary is the vote of the record's primary after a handover whose transition was begun anew: Pacemaker names no old
// primary then. It counts until another promotionEntry has begun, and not if the candidate holds WAL from after that shutdown, as
// when somebody has started the old primary by hand. Nor while another of its candidates is silent: it is summoned then.
func (e evidence) stoppedPrimary(me election.Vote, record *election.Record, running []string) (election.Vote, bool) {
	if record == nil || len(record.Next) > 0 || slices.Contains(running, record.Node) {
		return election.Vote{}, false
	}
	end, k := e.ends[record.Node], e.known[record.Node]
	valid := k.Prefers(me.Node, e.votes) && k.Version.Serial == record.Serial &&
		end.Timeline == record.History.Timeline && end.Timeline == me.Position.Timeline && me.Position.LSN < end.LSN+maxShutdownRecordSize
	return e.voteAtShutdown(record.Node, me), valid
}

// suspendElection takes the promotionEntry off Pacemaker's list until somebody comes back.
func (v *Voter) suspendElection(ctx context.Context, o election.Outcome) error {
	v.status.ShowText(ctx, o.String())
	err := v.scores.Suspend(ctx, v.req.CachedNodeName())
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
func (v *Voter) tellOutcome(o election.Outcome) {
	v.journal.NoteOutcome(o)
	v.lost = election.Loss{Bytes: o.MayBeLost, Known: o.MayBeLost > 0, Settled: o.Settled && !o.Unproved}
}

// Setup is what an election has to know of the cluster.
func (v *Voter) Setup(ctx context.Context, record *election.Record, votes []election.Vote) (election.Setup, error) {
	s := election.Setup{SyncMode: election.SyncModeOf(v.conf.Sync)}
	if s.SyncMode == election.Fixed || !v.conf.SyncGuard || !record.NeedsNodes(votes) {
		return s, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := v.crm.CIB(ctx)
	if err != nil {
		return s, fmt.Errorf("it is not known which nodes the cluster has: %w", err)
	}
	s.Nodes = cib.DatabaseNodes(v.req.Instance)
	return s, nil
}

// ownVoteShare is the part of a promotionEntry's time in which the instance may still find out
// what it holds; what is left is for the promotionEntry.
const ownVoteShare = 0.5

// ownVoteRetryTimeout is how long whatever else goes wrong is taken for something that passes:
// five times what one question to the cluster may take. ownVoteInterval is the pause between
// two attempts.
const (
	ownVoteRetryTimeout = 5 * timing.AttrdTimeout
	ownVoteInterval     = timing.ConnectInterval
)

// awaitOwnVote waits for an instance that still replays what it found at its start, and
// tries again what fails: a promotionEntry that cannot count its own vote takes the scores of
// all nodes away, which one slow process is no reason for. A record that is not to be
// understood does not pass.
func (v *Voter) awaitOwnVote(ctx context.Context, self string) (me election.Vote, r *election.Record, err error) {
	if err := v.receiver.Renew(ctx); err != nil {
		return me, r, err
	}
	wait, cancel := timing.Part(ctx, ownVoteShare)
	defer cancel()
	var last error
	var failing time.Time // since when
	err = timing.Poll(wait, ownVoteInterval, func() (bool, error) {
		if me, r, last = v.ballots.OwnVote(ctx, self); last == nil && me.Replays {
			last = ballot.ErrReplaying
		}
		switch {
		case last == nil:
			return true, nil
		case errors.Is(last, ballot.ErrReplaying):
			failing = time.Time{}
			return false, nil
		case errors.Is(last, election.ErrRecord):
			return false, last
		case failing.IsZero():
			failing = time.Now()
		case time.Since(failing) > ownVoteRetryTimeout:
			return false, last
		}
		v.log.Infof("this node cannot tell yet how much WAL it holds: %v", last)
		return false, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && last != nil {
		err = last
	}
	return me, r, err
}
