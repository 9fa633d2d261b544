package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// promote makes the standby the primary, if it may, and returns as soon as it accepts
// writes. The checkpoint that PostgreSQL then makes is not waited for.
func (a *agent) promote(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("promote-begin")
	defer a.background.Wait()
	a.voter.completeStops()
	conn, status, err := a.promoter.connect(ctx)
	if err != nil {
		conn = nil
		status, err = a.promoter.statusFromFiles(ctx, err)
	}
	if err != nil {
		return refuse(err)
	}
	p := &promotion{conn: conn, mayRestart: true}
	defer p.close()
	if !status.InRecovery {
		return a.promoteAgain(ctx, status)
	}
	if err := a.voter.prepare(ctx, status); err != nil {
		a.crashes.correctCount(ctx) // or this failure and one that is counted twice could reach migration-threshold
		return refuse(err)
	}
	failpoint.Hit("promote-decided")
	a.promoter.noteHalfSegment(status)
	if err := a.carryOut(ctx, p); err != nil {
		if startup, goesOn := a.promoter.goesOn(p, err); goesOn {
			a.rememberPromotion()
			a.promoter.leaveToMonitors(p, startup)
			return ocf.Success, nil
		}
		return refuse(reasonPromote.Because(err, a.conf.DataDir))
	}
	failpoint.Hit("promote-writes")
	a.rememberPromotion()
	a.promoter.switchSegment(ctx, p.conn)
	a.claim.ensureWatcher(ctx)
	return ocf.Success, nil
}

// carryOut gives the order, and waits until the instance accepts writes.
func (a *agent) carryOut(ctx context.Context, p *promotion) (err error) {
	if p.before, err = a.db.NewestTimeline(); err != nil {
		return err
	}
	if err := a.promoter.order(ctx, p); err != nil {
		return err
	}
	a.background.Go(func() { a.receiver.releaseOnPromotion(ctx) })
	a.background.Go(func() { a.archive.backfillLater(ctx) })
	failpoint.Hit("promote-told")
	return a.promoter.awaitWrites(ctx, p)
}

// answerPart is the part of a promotion's time in which a candidate must answer: with the
// suggested timeout, as long as a monitor. Nobody else is promoted before it has failed.
const answerPart = 0.2

// connect connects to the instance that is to be promoted. One that starts up has until
// the end of answerPart: when one of its backends dies, PostgreSQL ends all sessions and
// recovers by itself, and a promotion that comes by then would fail for no reason.
func (pr *promotionDriver) connect(ctx context.Context) (conn system.Conn, status pg.Status, err error) {
	ctx, cancel := part(ctx, answerPart)
	defer cancel()
	err = pr.server.retryWhileFull(ctx, func() error {
		conn, err = pr.db.Connect(ctx)
		if err != nil {
			return err
		}
		status, err = conn.Status(ctx)
		if err != nil {
			conn.Close()
		}
		return err
	})
	return conn, status, err
}

// promoteAgain is for an instance that is a primary already: by a promotion that was cut
// short and completed meanwhile, or by somebody's hand, beside the cluster.
func (a *agent) promoteAgain(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	if !a.req.Notify.Present() {
		return ocf.Success, nil
	}
	self, err := a.req.nodeName(ctx)
	if err != nil {
		return refuse(err)
	}
	h, err := a.server.history(status.Current.Timeline)
	if err != nil {
		return refuse(reasonAsk.Because(err, a.conf.DataDir))
	}
	record, err := a.records.read(ctx)
	if err != nil {
		return refuse(reasonOwnVote.Because(err))
	}
	if record != nil && !record.Reigns(self, h) {
		return refuse(reasonStranger.With(a.conf.DataDir, h.Timeline, record.Node, record.History.Timeline))
	}
	a.rememberPromotion()
	return ocf.Success, nil
}

// prepare refuses a promotion that could lose what another node holds, and makes one
// that may go on known to the cluster.
func (vt *electionVoter) prepare(ctx context.Context, status pg.Status) error {
	if !vt.req.Notify.Present() {
		if vt.req.Node() != "" { // the cluster asks, and says nothing: notify is off
			v, _ := vt.req.Meta("notify")
			return reasonUntold.Because(vt.scores.suspend(ctx, vt.req.Node()), v)
		}
		return vt.mayPromoteByHand(status)
	}
	if err := vt.req.Notify.Problem(); err != nil {
		return reasonNotifyLists.Because(err)
	}
	self, err := vt.req.nodeName(ctx)
	if err != nil {
		return err
	}
	t := vt.req.transition()
	var me election.Vote
	var record *election.Record
	var told evidence
	err = sideBySide(
		func() { told = vt.gather(ctx, self, t) },
		func() (err error) { me, record, err = vt.awaitOwnVote(ctx, self); return err })
	if err != nil {
		return reasonOwnVote.Because(errors.Join(err, vt.scores.suspend(ctx, self)))
	}
	votes, err := vt.decide(ctx, me, record, t, told)
	if err != nil {
		return err
	}
	return vt.begin(ctx, me, votes, record, told.known, status)
}

// mayPromoteByHand is for crm_resource --force-promote, where no other node can be
// asked for a vote. As long as WAL comes in, there is a primary.
func (vt *electionVoter) mayPromoteByHand(status pg.Status) error {
	if status.Receiver != nil && status.Receiver.Status == "streaming" {
		return reasonByHand.With(vt.conf.DataDir)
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
func (vt *electionVoter) gather(ctx context.Context, self string, t election.Transition) (e evidence) {
	votes := vt.ballots.votes
	if t.Kind == election.Switchover { // where nobody has to vote
		votes = vt.ballots.presentTimelines
	}
	return vt.gatherWith(ctx, self, t, votes)
}

func (vt *electionVoter) gatherWith(ctx context.Context, self string, t election.Transition, votes func(context.Context, []string) ([]election.Vote, error)) (e evidence) {
	var running sync.WaitGroup
	running.Go(func() { e.ends, e.endAsked = vt.ballots.shutdownLSNs(ctx) })
	running.Go(func() {
		if known, err := vt.records.published(ctx); err == nil {
			e.known = known
		}
	})
	running.Go(func() { // without them the election waits
		e.witnesses, _ = vt.ballots.witnesses(ctx, self, append([]string{t.OldPrimary}, t.Voters...))
	})
	e.votes, e.asked = votes(ctx, without(t.Voters, self))
	running.Wait()
	return e
}

// decide says whether this kind of promotion is safe. It returns the votes it was told of.
func (vt *electionVoter) decide(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) ([]election.Vote, error) {
	vt.log.Infof("%s: this node is the candidate, with WAL up to %s", t.Kind, formatPosition(me.Position))
	vt.journal.candidate(t, me.Position, told.votes)
	if told.hangs() || told.asked != nil && t.Kind != election.Switchover { // a switchover asks once only
		vt.banPromotion(ctx)
	}
	if t.Kind == election.Switchover {
		if !record.Follows(me) {
			return nil, vt.scores.banSelf(ctx, me, reasonNoLineage.With("this node has left the cluster's timelines, it is at "+formatPosition(me.Position)))
		}
		if began := record.Began(t.OldPrimary); me.Position.Timeline < began {
			return nil, vt.scores.banSelf(ctx, me, reasonNoLineage.With(fmt.Sprintf(
				"this node has nothing of what %s wrote on timeline %d, it is at %s", t.OldPrimary, began, formatPosition(me.Position))))
		}
		return told.votes, cmp.Or(vt.maySwitchOver(ctx, me, t.OldPrimary, told), told.asked)
	}
	return vt.elect(ctx, me, record, t, told)
}

// sideBySide does something while something else is asked, and gives the answer. Each
// question to the cluster is a process, and the clients wait for all of them.
func sideBySide(also func(), ask func() error) error {
	var running sync.WaitGroup
	running.Go(also)
	defer running.Wait()
	return ask()
}

func without(nodes []string, self string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == self })
}

// maySwitchOver needs proof that the candidate holds everything the old primary
// wrote. Nobody else can then hold more.
func (vt *electionVoter) maySwitchOver(ctx context.Context, me election.Vote, old string, told evidence) error {
	end, verdict, err := vt.awaitEnd(ctx, me, old, told)
	switch verdict {
	case election.Complete:
		return nil
	case election.Incomplete:
		return vt.scores.banSelf(ctx, me, reasonSwitchover.With(formatPosition(me.Position), old, formatPosition(end)))
	}
	return vt.mayFollowSilent(ctx, me, old, err)
}

// banSelf keeps Pacemaker from trying the same again at once.
func (sc *scoreKeeper) banSelf(ctx context.Context, me election.Vote, reason *ocf.Error) error {
	if err := sc.crm.SetScore(ctx, me.Node, sc.req.Instance, election.ScoreBanned); err != nil {
		sc.log.Warnf("Pacemaker may try this switchover again: %v", err)
	}
	return reason
}

// mayFollowSilent is for an old primary that published nothing, as PAF does not: its
// last record was the checkpoint of its shutdown, so the candidate's must be one.
func (vt *electionVoter) mayFollowSilent(ctx context.Context, me election.Vote, old string, silence error) error {
	if vt.stopsInDoubt { // a fenced primary is silent, too, and may have acknowledged commits after that checkpoint
		return vt.scores.banSelf(ctx, me, reasonMaybeFenced.Because(silence, old, vt.dir.name()))
	}
	complete, err := vt.db.EndsWithShutdown(ctx, me.Position)
	wait, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	if vote, ok, _ := vt.ballots.position(wait, old, attrVote); ok && election.Compare(me.Position, vote) == election.Incomplete {
		return vt.scores.banSelf(ctx, me, reasonSwitchover.With(formatPosition(me.Position), old, formatPosition(vote)))
	}
	if err != nil || !complete {
		return vt.scores.banSelf(ctx, me, reasonNoEvidence.Because(errors.Join(silence, err), old, attrdTimeout, formatPosition(me.Position)))
	}
	vt.log.Warnf("the old primary %s did not say where its WAL ends (is it run by PAF?); the last record here, before %s, is a shutdown checkpoint",
		old, formatPosition(me.Position))
	return nil
}

// awaitEnd waits for what the old primary published in its demotion, where it has not been
// told yet.
func (vt *electionVoter) awaitEnd(ctx context.Context, me election.Vote, old string, told evidence) (end wal.Position, v election.Verdict, err error) {
	if v = election.Compare(me.Position, told.ends[old]); v != election.Unknown {
		return told.ends[old], v, nil
	}
	wait, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	var last error
	err = poll(wait, attrdPollInterval, func() (bool, error) {
		var ok bool
		if end, ok, last = vt.ballots.position(wait, old, attrShutdown); last != nil || !ok {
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
func (vt *electionVoter) elect(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) ([]election.Vote, error) {
	if told.asked != nil {
		return nil, reasonVotes.Because(told.asked)
	}
	q, err := vt.question(ctx, me, record, t, told)
	if err != nil {
		return nil, reasonVotes.Because(err)
	}
	o := election.Confirm(q)
	vt.log.Infof("%s", o)
	vt.tellOutcome(o)
	switch {
	case o.Winner == me.Node:
		vt.term = o.Term
		return q.Others, nil
	case o.Winner != "":
		err := vt.scores.preferWinner(ctx, o.Winner, me.Node, vt.scores.losersScore(ctx, o.Winner, me.Node))
		if o.Reigns {
			return nil, reasonReigns.Because(err, o.Winner)
		}
		return nil, reasonBetter.Because(err, o.Winner, formatPosition(o.Position), formatPosition(me.Position))
	}
	return nil, vt.await(ctx, o)
}

// termUnguarded is for an election that does not wait for votes. If this node has not followed the last primary to its end, that one
// may have gone on through promotions of its own, and may come back with their record.
func (vt *electionVoter) termUnguarded(me election.Vote, votes []election.Vote, r *election.Record) election.Term {
	if r == nil || vt.conf.SyncGuard && r.Synchronous() || vt.req.transition().OldPrimary != "" || vt.records.lastSeen().ToldOn == r.History.Timeline {
		return 0
	}
	if me.Node == r.Successor() || slices.Contains(election.NodesOf(votes), r.Successor()) {
		return 0
	}
	return vt.records.termByClock()
}

// termByClock is later than any that votes have begun, and than one which was taken from the clock a minute ago.
func (rec *recordKeeper) termByClock() election.Term {
	return election.Term(rec.host.Now().Unix() / 60)
}

// question is the election's. An old primary that was stopped cleanly counts as a voter
// that cannot win.
func (vt *electionVoter) question(ctx context.Context, me election.Vote, record *election.Record, t election.Transition, told evidence) (q election.Question, err error) {
	if told.endAsked != nil {
		vt.log.Infof("the end of the WAL of the old primary is not known: %v", told.endAsked)
	}
	q = election.Question{
		Candidate: me, Others: slices.Concat(told.votes, told.witnesses), Record: vt.list.recordForElection(ctx, me.Node, record),
		OldPrimary: t.OldPrimary, End: told.ends[t.OldPrimary], Guard: vt.conf.SyncGuard, Waiting: vt.conf.waiting(),
	}
	if t.Kind == election.Handover && q.End.Timeline == me.Position.Timeline {
		if k := told.known[t.OldPrimary]; len(k.VotedFor) == 0 || k.Prefers(me.Node, told.votes) {
			q.Others = append(q.Others, told.voteByEnd(t.OldPrimary, me))
		}
	} else if v, found := told.stoppedPrimary(me, record, t.Voters); found && t.OldPrimary == "" {
		q.Others, q.End = append(q.Others, v), v.Position
	}
	q.Setup, err = vt.setup(ctx, record, append([]election.Vote{me}, q.Others...))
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

// shutdownLSNs are the places where the WAL of old primaries ended that were stopped cleanly. One that died has said nothing.
func (bl *ballotBox) shutdownLSNs(ctx context.Context) (map[string]wal.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	texts, err := bl.crm.PrivateOfAll(ctx, bl.req.attribute(attrShutdown))
	ends := map[string]wal.Position{}
	for node, text := range texts {
		if end, bad := wal.ParsePosition(text); bad == nil {
			ends[node] = end
		}
	}
	return ends, err
}

// await takes the promotion off Pacemaker's list until somebody comes back.
func (vt *electionVoter) await(ctx context.Context, o election.Outcome) error {
	vt.status.showText(ctx, o.String())
	err := vt.scores.suspend(ctx, vt.req.knownName())
	if len(o.Outside) > 0 {
		return reasonFollowsOutside.Because(err, o)
	}
	if len(o.Replaying) > 0 {
		return reasonAwaitsReplay.Because(err, o)
	}
	if len(o.Awaits) == 0 {
		return reasonNoLineage.Because(err, o)
	}
	return reasonAwaits.Because(err, o)
}

// losersScore is for a node whose promotion is refused. Where it has stepped aside
// before, and was chosen all the same, a location rule, of a move perhaps, is stronger than
// any score but Pacemaker's -INFINITY.
func (sc *scoreKeeper) losersScore(ctx context.Context, winner, loser string) int {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	scores, err := sc.read(ctx, []string{winner, loser})
	if err == nil && scores[winner] == election.ScoreBest && scores[loser] == election.ScoreFirstStart {
		return election.ScoreBanned
	}
	return election.ScoreFirstStart
}

// preferWinner makes Pacemaker prefer the winner over this node.
func (sc *scoreKeeper) preferWinner(ctx context.Context, winner, loser string, score int) error {
	return sc.write(ctx, nil, map[string]int{winner: election.ScoreBest, loser: score})
}

// formatPosition is a position as PostgreSQL's own messages have it.
func formatPosition(p wal.Position) string {
	return fmt.Sprintf("%s on timeline %d", p.LSN, p.Timeline)
}
