package agent

import (
	"context"
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// hasDiverged believes the server that is on the record's own timeline, or without a
// record one that is not behind: an old primary that nobody has stopped yet, and one
// that somebody promoted by hand, would take every other node for diverged. promoted are
// those that Pacemaker holds for promoted, where it says so: a new primary may not have
// written down yet that the promotion which the record knows to be begun is done.
func (dv *divergenceJudge) hasDiverged(ctx context.Context, up pg.Upstream, promoted ...string) bool {
	if up.Divergence == nil || up.Divergence.Pending {
		return false
	}
	believed, _ := dv.isClustersHistory(ctx, up, promoted)
	return believed
}

// isClustersHistory says whether a server's history is the cluster's, if that is known.
func (dv *divergenceJudge) isClustersHistory(ctx context.Context, up pg.Upstream, promoted []string) (believed, known bool) {
	record, err := dv.records.readBriefly(ctx)
	if err != nil {
		dv.log.Warnf("this standby seems to have diverged, but the cluster's record cannot be read to confirm it: %v", err)
		return false, false
	}
	if record == nil {
		return !up.Behind, true
	}
	return record.IsOf(up.History) ||
		slices.ContainsFunc(promoted, func(node string) bool { return record.Claims(node, up.History) }), true
}

// report shows what is the matter, and is the reason to stop the instance. It cannot
// be promoted either: in an election it has left the lineage, and a score that a new
// primary still leaves to it, for having voted, is taken away before.
func (dv *divergenceJudge) report(ctx context.Context, d pg.Divergence) error {
	dv.scores.withdrawOwn(ctx)
	e := reasonDiverged.With(d.Left.Timeline, d.Left.LSN, d.Bytes, dv.conf.DataDir)
	dv.status.showText(ctx, e.Text)
	dv.publish(ctx, d)
	dv.repairLater(ctx)
	return e
}

// withdrawOwn gives this node the score of one that is not connected, if it has one with
// which it could be promoted.
func (sc *scoreKeeper) withdrawOwn(ctx context.Context) {
	ctx, cancel := sc.req.finalContext(ctx)
	defer cancel()
	self, err := sc.req.nodeName(ctx)
	var scores map[string]int
	if err == nil {
		scores, err = sc.read(ctx, []string{self})
	}
	if err == nil && anyPositive(scores) {
		err = sc.crm.SetScore(ctx, self, sc.req.Instance, election.ScoreNotConnected)
	}
	if err != nil {
		sc.log.Warnf("this node's promotion score cannot be taken away: %v", err)
	}
}

// leftRecord says where the data of this standby left the lineage of the cluster's
// record, nil where they did not or it cannot be told. It is for when the primary cannot
// be asked: the record has the places at which the primary's timelines begin, and who
// has replayed past one of them can follow no more, whoever answers.
func (dv *divergenceJudge) leftRecord(ctx context.Context) *pg.Divergence {
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	record, err := dv.records.read(ctx)
	if err != nil || record == nil {
		return nil
	}
	s, err := dv.db.Standing(ctx)
	if err != nil {
		dv.log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return nil
	}
	h, err := dv.server.history(s.Replayed.Timeline)
	if err != nil {
		dv.log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return nil
	}
	return leftAt(record, h, s.Replayed)
}

// diskLeftRecord says the same of all WAL that is here, replayed or not. It needs no SQL.
func (dv *divergenceJudge) diskLeftRecord(ctx context.Context) bool {
	record, err := dv.records.readBriefly(ctx)
	if err != nil || record == nil {
		return false
	}
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	held, h, err := dv.server.walPositionOnDisk(wait)
	return err == nil && leftAt(record, h, dv.endPastFork(ctx, record, h, held)) != nil
}

// endPastFork is the end of a log, as far as it matters. One that is too long to be read in time is read at the place where the
// record's lineage leaves its timeline.
func (dv *divergenceJudge) endPastFork(ctx context.Context, record *election.Record, h wal.History, held pg.Standing) wal.Position {
	if held.Read || record == nil {
		return held.End
	}
	fork, found := wal.Fork(record.History, h)
	if !found || fork.Timeline == record.History.Timeline || fork.LSN < held.End.LSN {
		return held.End
	}
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout/2)
	defer cancel()
	if end := dv.db.EndAfter(ctx, fork, record.History); end != fork {
		return end
	}
	return held.End
}

// leftAt is where a log that follows h and is at p left the record's lineage, nil where it
// did not.
func leftAt(record *election.Record, h wal.History, p wal.Position) *pg.Divergence {
	at, left := record.Left(h, p)
	return divergence(at, left, p)
}

// refuseLeft is for a start before the server runs, where the cluster has a primary: the first
// thing that a WAL receiver says is how far this standby has replayed, whatever timeline that
// is on, and the primary takes it for an acknowledgement. So nobody connects to a primary whose
// log it has left. What this node holds is read from its disk, with what a crashed server has
// still to replay, and is held against the cluster's record; or against the primary itself,
// where the record is not of its present reign.
func (dv *divergenceJudge) refuseLeft(ctx context.Context) error {
	promoted := dv.peers.primariesNow(ctx)
	if len(promoted) == 0 {
		return nil
	}
	held, h, err := dv.server.walPositionOnDisk(ctx)
	if err != nil {
		return nil //nolint:nilerr // PostgreSQL says better what is the matter with its files
	}
	wait, cancel := context.WithTimeout(ctx, 3*standbyQueryTimeout) // a node that has just booted is busy
	defer cancel()
	record, err := dv.records.read(wait)
	if err != nil {
		dv.log.Warnf("the primary is asked whether this node can follow it, as the cluster's record cannot be read: %v", err)
	}
	end := dv.endPastFork(ctx, record, h, held)
	at, left, known := record.LeftFor(promoted, h, end)
	if known && !left && held.Read {
		return nil
	}
	return dv.refuseUnlessFollows(ctx, held, promoted, divergence(at, left, end))
}

// divergence describes a log that ends at p and left the primary's log at another place. It is nil if
// the log has not left it.
func divergence(at wal.Position, left bool, p wal.Position) *pg.Divergence {
	if !left {
		return nil
	}
	return &pg.Divergence{Left: at, Bytes: uint64(p.LSN - at.LSN)}
}

// refuseUnlessFollows asks the primary, whose word is worth more than the record's: that may be
// of a life of the cluster before a restore.
func (dv *divergenceJudge) refuseUnlessFollows(ctx context.Context, held pg.Standing, promoted []string, left *pg.Divergence) error {
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	up, err := dv.db.AskPrimaryFirst(wait, held)
	if d := up.Divergence; d != nil && !d.Pending {
		if believed, known := dv.isClustersHistory(ctx, up, promoted); believed || !known && !up.Behind {
			return dv.report(ctx, *d)
		}
	}
	switch {
	case compared(up, err) && up.Compared && up.Divergence == nil:
		return nil
	case left != nil:
		return dv.report(ctx, *left)
	case err != nil:
		dv.log.Warnf("it is not known before the start whether this node can follow the primary: %v", err)
	}
	return nil
}

// primariesNow are the nodes that are promoted, and stay so or hand all their WAL over, by what Pacemaker tells of the
// transition. Before any other promotion there is a vote. To a start by hand Pacemaker tells nothing, and is asked.
func (pv *peerView) primariesNow(ctx context.Context) []string {
	if pv.req.Notify.Present() {
		if !pv.req.primaryStays() && pv.req.transition().Kind != election.Switchover {
			return nil
		}
		return pv.req.Notify.Promoted
	}
	promoted, _ := pv.promoted(ctx, standbyQueryTimeout)
	return without(promoted, pv.req.Node())
}

// walPositionOnDisk is what this node's files hold of the log, and the history of its timeline.
func (srv *serverControl) walPositionOnDisk(ctx context.Context) (pg.Standing, wal.History, error) {
	s, err := srv.db.StandingOnDisk(ctx)
	if err != nil {
		srv.log.Infof("what this node holds cannot be read from its files: %v", err)
		return s, wal.History{}, err
	}
	h, err := srv.history(s.End.Timeline)
	return s, h, err
}

// refuseDiverged is for a start, where the cluster has a primary: an instance that has
// left its history is not to serve.
func (dv *divergenceJudge) refuseDiverged(ctx context.Context) error {
	if !dv.req.primaryStays() {
		return nil
	}
	dv.awaitOwnWAL(ctx)
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	up, err := dv.db.AskPrimary(wait)
	if err != nil {
		dv.log.Infof("the primary cannot be asked whether this standby may follow: %v", err)
	}
	if !compared(up, err) {
		if d := dv.leftRecord(ctx); d != nil {
			return dv.report(ctx, *d)
		}
	}
	if dv.hasDiverged(wait, up, dv.req.Notify.Promoted...) {
		return dv.report(ctx, *up.Divergence)
	}
	return nil
}

// awaitOwnWAL waits, for standbyQueryTimeout at most, until the instance has come to the end of the
// WAL that it was started with. Whether it left the primary's history cannot be told
// before; and an instance that died before the first checkpoint after its promotion lets
// clients in long before, as it takes itself for the standby that it was. Unseen here, its
// divergence costs one more start, which PostgreSQL then refuses.
func (dv *divergenceJudge) awaitOwnWAL(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	err := poll(wait, connectInterval, func() (bool, error) { return dv.db.ReplayedOwn(wait) })
	if err != nil {
		dv.log.Infof("the primary is asked before this instance has replayed the WAL it was started with: %v", err)
	}
}
