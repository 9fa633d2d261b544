package agent

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// A server that replays after a crash accepts no connections, for minutes if max_wal_size is large. To end it would
// only begin the same replay again. So a start succeeds as soon as the replay is seen to make progress, and the
// monitors go on looking. Meanwhile the node votes with what its files hold, and is not promoted.

const (
	// replayHere is how long a start waits for the replay to end. A failover takes a few seconds, too.
	replayHere = 5 * time.Second

	// replayLook is the pause between two looks at what is replayed.
	replayLook = 200 * time.Millisecond

	// replayStands is how long the replay may stay at one file of the log. A file has 16 MB as a rule.
	replayStands = 2 * time.Minute

	// replayWatched is how long a process of its own waits for the end of a replay, and connectSoon the pause
	// between its attempts to connect. The monitors go on after that.
	replayWatched = time.Hour
	connectSoon   = 500 * time.Millisecond
)

// handsOver says whether a start need not wait for the end of the replay, because another node is to be promoted if
// the election allows it.
func (cr *crashHandler) handsOver(ctx context.Context, control pg.ControlData) bool {
	n := cr.req.Notify
	if !cr.server.wasPrimary(control.State) || control.State == pg.StateShutDown || !slices.Contains(n.Promote, cr.req.Node()) ||
		len(without(cr.req.transition().Voters, cr.req.Node())) == 0 {
		return false
	}
	switch cr.conf.AfterCrash {
	case metadata.AfterCrashRecover:
		return false
	case metadata.AfterCrashFailover:
		return true
	}
	_, left, err := cr.db.Backlog(ctx, control)
	if err != nil {
		cr.log.Infof("it is not known how much WAL there is to replay: %v", err)
		return false
	}
	cr.log.Infof("the last primary has crashed and has %d MB of WAL to replay: with more than %d MB another node takes over", left>>20, worthAFailover>>20)
	return left > worthAFailover
}

// replayMoves is asked again and again by a start. It says whether the server has been seen to go from one file of the
// log to another, and the start need not wait any longer. For a demotion, whose server was shut down, and for
// a person, it never says so.
func (srv *serverControl) replayMoves() func() bool {
	began, looked, first := time.Now(), time.Time{}, ""
	return func() bool {
		if srv.req.Action != metadata.Start || srv.req.Node() == "" || time.Since(looked) < replayLook {
			return false
		}
		looked = time.Now()
		file, _ := srv.db.Replaying()
		if first == "" {
			first = file
		}
		return (srv.handover || time.Since(began) >= replayHere) && file != "" && file != first
	}
}

// leaveReplaying ends a start whose server goes on replaying. What it was before is remembered for the monitors.
func (a *agent) leaveReplaying(ctx context.Context, wasPrimary bool) {
	a.server.noteReplaying()
	a.voter.noteWasPrimary(wasPrimary)
	a.standby.noteNotStreaming() // the first monitor after the replay looks for a primary
	a.watchReplay(ctx)
	scores, err := a.scores.read(ctx, []string{a.req.Node()})
	switch {
	case err != nil, anyPositive(scores), slices.Contains(a.req.Notify.Promote, a.req.Node()):
		a.voter.withdrawCandidacy(ctx)
	case len(a.req.Notify.Promote) == 0:
		a.voter.nominateAfterStart(ctx, wasPrimary)
	}
}

// withdrawCandidacy is for a crashed primary that Pacemaker is about to promote again. Its vote is given first: with asynchronous
// replication it alone may hold the last commits. Then Pacemaker promotes the best standby, whose election decides
// whether that needs to wait for this node.
func (vt *electionVoter) withdrawCandidacy(ctx context.Context) {
	vote, _, err := vt.ballots.ownVote(ctx, vt.req.Node())
	if err == nil {
		vote.Replays = true // also where the replay has just ended: the role is on its way
		err = vt.ballots.voteOnce(ctx, vote)
	}
	vt.ballots.noteOwnAccord()
	ctx, cancel := context.WithTimeout(ctx, 3*attrdTimeout)
	defer cancel()
	record, unread := vt.records.read(ctx)
	if err != nil && unread == nil && vt.conf.SyncGuard && record.Synchronous() {
		vt.log.Warnf("this node has not voted, and counts as absent in the election: %v", err)
		err = nil
	}
	if err != nil || vt.conf.AfterCrash == metadata.AfterCrashRecover {
		err = errors.Join(err, vt.scores.suspend(ctx, vt.req.Node()))
	} else {
		err = vt.crm.SetScore(ctx, vt.req.Node(), vt.req.Instance, election.ScoreBannedHeld)
	}
	// Without the score in place Pacemaker would go on to promote this node.
	if err = errors.Join(err, vt.scores.await(ctx, vt.req.Node(), election.ScoreBannedHeld)); err != nil {
		vt.log.Warnf("Pacemaker may promote this node before it has replayed its WAL: %v", err)
	}
}

// yieldAfterCrash is for a crashed primary that is up again, where the parameter after_crash wants another node promoted. In that
// election it votes as a node does that cannot be promoted yet; in any later one it is a candidate as the others are.
func (vt *electionVoter) yieldAfterCrash(ctx context.Context) {
	vt.state.update(func(m *voteState) { m.WasPrimary, m.Yielded = true, vt.host.Now() })
	vt.log.Infof("this node was the primary and has crashed: another node is promoted if the election allows it (after_crash=%s)", vt.conf.AfterCrash)
	vt.withdrawCandidacy(ctx)
}

// replayingVote is the vote of a node whose server accepts no connections yet. Its files tell what it holds. If there is
// more than can be read in time, or nobody needs to know, the vote names the end of the last file: this node then counts
// as one that may hold more than the others, and never wins by it.
func (bl *ballotBox) replayingVote(ctx context.Context, self string, record *election.Record) (election.Vote, error) {
	end, err := bl.server.walEnd(ctx, bl.conf.SyncGuard && record.SettledBy(without(bl.req.transition().Voters, self)))
	if err != nil {
		return election.Vote{}, err
	}
	history, err := bl.server.history(end.Timeline)
	return election.Vote{Node: self, Position: end, History: history, Replays: true}, err
}

// walEnd is where the log ends in pg_wal, or roughly the end of its last file. No more comes while a server replays.
func (srv *serverControl) walEnd(ctx context.Context, roughly bool) (wal.Position, error) {
	startup, _ := srv.startupProcess()
	if m := srv.state.get(); m.LogEnd != "" && m.LogEndOf == startup.PID && startup.PID != 0 {
		return wal.ParsePosition(m.LogEnd)
	}
	if !roughly {
		wait, cancel := part(ctx, endPart)
		defer cancel()
		if s, err := srv.db.StandingOnDisk(wait); err == nil && s.Read {
			srv.state.update(func(m *serverState) { m.LogEnd, m.LogEndOf = s.End.String(), startup.PID })
			return s.End, nil
		}
	}
	control, err := srv.db.Control(ctx)
	if err != nil {
		return wal.Position{}, err
	}
	end, _, err := srv.db.Backlog(ctx, control)
	return end, err
}

// stillReplays says whether the instance was left replaying, and accepts no connections yet.
func (srv *serverControl) stillReplays() bool {
	return srv.state.get().Replays != "" && srv.db.PostmasterStatus() == pg.StatusStarting
}

// watchReplay leaves a process that waits for the end of the replay. A monitor may come much later, and
// the cluster may have no primary until this node can be promoted.
func (a *agent) watchReplay(ctx context.Context) {
	if err := a.launcher.start(ctx, replayedAction); err != nil {
		a.log.Infof("the end of the replay is seen by the next monitor only: %v", err)
	}
}

// awaitReplay is what the process does that watchReplay starts: it waits until the server accepts connections, or runs no more.
func (a *agent) awaitReplay(ctx context.Context) (ocf.ExitCode, error) {
	ctx, cancel := context.WithTimeout(ctx, replayWatched)
	defer cancel()
	err := poll(ctx, connectSoon, func() (bool, error) {
		_, err := a.server.status(ctx)
		if err != nil && !a.server.postmasterRuns() {
			return false, err
		}
		return !pg.IsStartingUp(err), nil
	})
	if err != nil {
		return ocf.Success, nil //nolint:nilerr // the monitors tell what is the matter
	}
	ctx, cancelLast := context.WithTimeout(ctx, 3*attrdTimeout)
	defer cancelLast()
	result, err := a.voter.nominate(ctx, occasion{patient: true})
	if err != nil {
		a.log.Infof("the replay has ended, and a monitor finds out who is to be promoted: %v", err)
	}
	if result.waiting.text != "" {
		a.log.Infof("the replay has ended; %s", result.waiting.text)
	}
	return ocf.Success, nil
}

// replayAdvances says whether a server that starts up has gone on since it was last looked at, or has
// not stood for long.
func (srv *serverControl) replayAdvances(ctx context.Context, segment uint64) bool {
	file, err := srv.db.Replaying()
	if err != nil {
		return false
	}
	m := srv.state.get()
	if file == "" { // no file of the log is open during the checkpoint that ends a replay
		return system.Within(srv.host, m.ReplayFileSince, replayStands) || srv.restartedWithin(replayStands)
	}
	if file == m.Replays && !m.ReplayFileSince.IsZero() {
		return system.Within(srv.host, m.ReplayFileSince, replayStands)
	}
	now := srv.host.Now()
	if m.ReplayFirstSeen.IsZero() && !filepath.IsAbs(file) {
		m.ReplayFirstSeen = now
		m.ReplayLeftFirst, _ = srv.db.ToReplay(ctx, file, segment)
	}
	srv.state.update(func(r *serverState) {
		r.Replays, r.ReplayFileSince, r.ReplayFirstSeen, r.ReplayLeftFirst = file, now, m.ReplayFirstSeen, m.ReplayLeftFirst
	})
	return true
}

// monitorReplaying is a monitor's result for an instance that replays and lets nobody in yet.
func (a *agent) monitorReplaying(ctx context.Context, s observation) (ocf.ExitCode, error) {
	if !a.req.Recurring() {
		standby, err := a.db.StandbySignal()
		if err == nil && !standby {
			return ocf.RunningPromoted, nil
		}
		return ocf.Success, nil
	}
	a.status.show(ctx, notice{"replay", a.server.replayText(ctx, s.control.Segment)})
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	if code := s.roleBefore(); code != ocf.Success {
		if left, long := a.crashes.longReplay(wait, s.control.Segment); long {
			return refuse(reasonLongReplay.With(left >> 20))
		}
		return code, nil
	}
	if _, err := a.voter.nominate(wait, occasion{patient: true, verifyScores: a.standby.scoresDue()}); err != nil {
		a.log.Infof("this node replays its WAL, and has not voted: %v", err)
	}
	return ocf.Success, nil
}

// longReplay is for a primary that PostgreSQL itself has started again after one of its processes crashed. It says whether
// the replay takes so long that another node should take over. Only the rules of synchronous replication prove
// here that one may: otherwise the replay would be begun again for nothing.
func (cr *crashHandler) longReplay(ctx context.Context, segment uint64) (left uint64, long bool) {
	left, err := cr.server.leftToReplay(ctx, segment)
	if err != nil || cr.conf.AfterCrash == metadata.AfterCrashRecover || !cr.conf.SyncGuard || left <= worthAFailover {
		return left, false
	}
	record, err := cr.records.read(ctx)
	if err != nil || !record.Synchronous() {
		return left, false
	}
	members, err := cr.crm.Members(ctx)
	if err != nil {
		return left, false
	}
	scores, err := cr.scores.read(ctx, without(members, cr.req.Node()))
	var ready []string
	for node, score := range scores {
		if score >= 0 {
			ready = append(ready, node)
		}
	}
	return left, err == nil && record.SettledBy(ready)
}

// replayText says how far the replay is, and how long it will still take at the pace it had.
func (srv *serverControl) replayText(ctx context.Context, segment uint64) string {
	m := srv.state.get()
	if filepath.IsAbs(m.Replays) {
		return "replays its WAL when all files are written to the disk, now " + m.Replays
	}
	left, err := srv.db.ToReplay(ctx, m.Replays, segment)
	if err != nil {
		return fmt.Sprintf("replays its WAL, now %s", m.Replays)
	}
	text := fmt.Sprintf("replays its WAL, now %s: %d MB are left", m.Replays, left>>20)
	if done := m.ReplayLeftFirst - left; m.ReplayLeftFirst > left && done > 0 {
		text += fmt.Sprintf(", about %d s", int(srv.host.Now().Sub(m.ReplayFirstSeen).Seconds()*float64(left)/float64(done)))
	}
	return text
}

// forgetReplay records that the server accepts connections.
func (srv *serverControl) forgetReplay() {
	srv.state.update(func(m *serverState) {
		m.Replays, m.ReplayFileSince, m.ReplayLeftFirst, m.ReplayFirstSeen, m.LogEnd = "", time.Time{}, 0, time.Time{}, ""
	})
}

// noteReplaying records that a start leaves the server replaying.
func (srv *serverControl) noteReplaying() {
	file, _ := srv.db.Replaying()
	srv.state.update(func(m *serverState) { m.Replays, m.ReplayFileSince = file, srv.host.Now() })
	srv.log.Infof("PostgreSQL recovers from a crash, is at %s and goes on with that: the start has succeeded", file)
}

// leftToReplay returns the bytes of WAL after the file that the server was last seen to replay.
func (srv *serverControl) leftToReplay(ctx context.Context, segment uint64) (uint64, error) {
	return srv.db.ToReplay(ctx, srv.state.get().Replays, segment)
}

// yieldedFor is how long after a crash this node still lets another one win the election.
const yieldedFor = 10 * time.Second

// endPart is the part of a vote's time that reading the files to the end of the log may take.
const endPart = 0.5
