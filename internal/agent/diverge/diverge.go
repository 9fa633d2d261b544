package diverge

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// HasDiverged believes the server that is on the record's own timeline, or without a
// record one that is not behind: an old primary that nobody has stopped yet, and one
// that somebody promoted by hand, would take every other node for diverged. promoted are
// those that Pacemaker holds for promoted, where it says so: a new primary may not have
// written down yet that the promotion which the record knows to be begun is done.
func (dv *Judge) HasDiverged(ctx context.Context, up pg.Upstream, promoted ...string) bool {
	if up.Divergence == nil || up.Divergence.Pending {
		return false
	}
	believed, _ := dv.IsClustersHistory(ctx, up, promoted)
	return believed
}

// IsClustersHistory says whether a server's history is the cluster's, if that is known.
func (dv *Judge) IsClustersHistory(ctx context.Context, up pg.Upstream, promoted []string) (believed, known bool) {
	record, err := dv.records.ReadBriefly(ctx)
	if err != nil {
		dv.log.Warnf("this standby seems to have diverged, but the cluster's record cannot be read to confirm it: %v", err)
		return false, false
	}
	if record == nil {
		return !up.Behind, true
	}
	return record.HasHistory(up.History) ||
		slices.ContainsFunc(promoted, func(node string) bool { return record.KnowsAsPrimary(node, up.History) }), true
}

// Report shows what is the matter, and is the reason to stop the instance. It cannot
// be promoted either: in an election it has left the lineage, and a score that a new
// primary still leaves to it, for having voted, is taken away before.
func (dv *Judge) Report(ctx context.Context, d pg.Divergence) error {
	dv.scores.WithdrawOwn(ctx)
	e := reason.Diverged.With(d.Left.Timeline, d.Left.LSN, d.Bytes, dv.conf.DataDir)
	dv.status.ShowText(ctx, e.Text)
	dv.publish(ctx, d)
	dv.repairLater(ctx)
	return e
}

// LeftRecord says where the data of this standby left the lineage of the cluster's
// record, nil where they did not or it cannot be told. It is for when the primary cannot
// be asked: the record has the places at which the primary's timelines begin, and who
// has replayed past one of them can follow no more, whoever answers.
func (dv *Judge) LeftRecord(ctx context.Context) *pg.Divergence {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	record, err := dv.records.Read(ctx)
	if err != nil || record == nil {
		return nil
	}
	s, err := dv.db.WALPosition(ctx)
	if err != nil {
		dv.log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return nil
	}
	h, err := dv.server.History(s.Replayed.Timeline)
	if err != nil {
		dv.log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return nil
	}
	return leftAt(record, h, s.Replayed)
}

// DiskLeftRecord says the same of all WAL that is here, replayed or not. It needs no SQL.
func (dv *Judge) DiskLeftRecord(ctx context.Context) bool {
	record, err := dv.records.ReadBriefly(ctx)
	if err != nil || record == nil {
		return false
	}
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	held, h, err := dv.server.WalPositionOnDisk(wait)
	return err == nil && leftAt(record, h, dv.endPastFork(ctx, record, h, held)) != nil
}

// endPastFork is the end of a log, as far as it matters. One that is too long to be read in time is read at the place where the
// record's lineage leaves its timeline.
func (dv *Judge) endPastFork(ctx context.Context, record *election.Record, h wal.History, held pg.WALPosition) wal.Position {
	if held.Read || record == nil {
		return held.End
	}
	fork, found := wal.Fork(record.History, h)
	if !found || fork.Timeline == record.History.Timeline || fork.LSN < held.End.LSN {
		return held.End
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout/2)
	defer cancel()
	if end := dv.db.EndAfter(ctx, fork, record.History); end != fork {
		return end
	}
	return held.End
}

// leftAt is where a log that follows h and is at p left the record's lineage, nil where it
// did not.
func leftAt(record *election.Record, h wal.History, p wal.Position) *pg.Divergence {
	at, left := record.DivergedAt(h, p)
	return divergence(at, left, p)
}

// RefuseLeft is for a start before the server runs, where the cluster has a primary: the first
// thing that a WAL receiver says is how far this standby has replayed, whatever timeline that
// is on, and the primary takes it for an acknowledgement. So nobody connects to a primary whose
// log it has left. What this node holds is read from its disk, with what a crashed server has
// still to replay, and is held against the cluster's record; or against the primary itself,
// where the record is not of its present reign.
func (dv *Judge) RefuseLeft(ctx context.Context) error {
	promoted := dv.peers.PrimariesNow(ctx)
	if len(promoted) == 0 {
		return nil
	}
	held, h, err := dv.server.WalPositionOnDisk(ctx)
	if err != nil {
		return nil //nolint:nilerr // PostgreSQL says better what is the matter with its files
	}
	wait, cancel := context.WithTimeout(ctx, 3*timing.StandbyQueryTimeout) // a node that has just booted is busy
	defer cancel()
	record, err := dv.records.Read(wait)
	if err != nil {
		dv.log.Warnf("the primary is asked whether this node can follow it, as the cluster's record cannot be read: %v", err)
	}
	end := dv.endPastFork(ctx, record, h, held)
	at, left, known := record.DivergedFromPrimaryAt(promoted, h, end)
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
func (dv *Judge) refuseUnlessFollows(ctx context.Context, held pg.WALPosition, promoted []string, left *pg.Divergence) error {
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	up, err := dv.db.AskPrimaryOffline(wait, held)
	if d := up.Divergence; d != nil && !d.Pending {
		if believed, known := dv.IsClustersHistory(ctx, up, promoted); believed || !known && !up.Behind {
			return dv.Report(ctx, *d)
		}
	}
	switch {
	case Compared(up, err) && up.Compared && up.Divergence == nil:
		return nil
	case left != nil:
		return dv.Report(ctx, *left)
	case err != nil:
		dv.log.Warnf("it is not known before the start whether this node can follow the primary: %v", err)
	}
	return nil
}

// RefuseDiverged is for a start, where the cluster has a primary: an instance that has
// left its history is not to serve.
func (dv *Judge) RefuseDiverged(ctx context.Context) error {
	if !dv.req.PrimaryStays() {
		return nil
	}
	dv.awaitOwnWAL(ctx)
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	up, err := dv.db.AskPrimary(wait)
	if err != nil {
		dv.log.Infof("the primary cannot be asked whether this standby may follow: %v", err)
	}
	if !Compared(up, err) {
		if d := dv.LeftRecord(ctx); d != nil {
			return dv.Report(ctx, *d)
		}
	}
	if dv.HasDiverged(wait, up, dv.req.Notify.Promoted...) {
		return dv.Report(ctx, *up.Divergence)
	}
	return nil
}

// awaitOwnWAL waits, for standbyQueryTimeout at most, until the instance has come to the end of the
// WAL that it was started with. Whether it left the primary's history cannot be told
// before; and an instance that died before the first checkpoint after its promotion lets
// clients in long before, as it takes itself for the standby that it was. Unseen here, its
// divergence costs one more start, which PostgreSQL then refuses.
func (dv *Judge) awaitOwnWAL(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	err := timing.Poll(wait, timing.ConnectInterval, func() (bool, error) { return dv.db.ReplayedLocalWAL(wait) })
	if err != nil {
		dv.log.Infof("the primary is asked before this instance has replayed the WAL it was started with: %v", err)
	}
}

// publish has the other nodes know how much this one holds that nobody else has, and whether it ran without a standby.
func (dv *Judge) publish(ctx context.Context, found pg.Divergence) {
	d := past.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: dv.ranAlone(ctx)}
	dv.journal.Diverged(d)
	ctx, cancel := dv.req.FinalContext(ctx)
	defer cancel()
	self, err := dv.req.NodeName(ctx)
	if err == nil && dv.records.KeepsList() { // first: without it the divergence passes for a harmless one
		err = dv.crm.SetPrivate(ctx, self, crm.AloneAttribute(dv.req.Instance), d.AloneText())
	}
	if err == nil {
		err = dv.crm.SetPrivate(ctx, self, crm.DivergedAttribute(dv.req.Instance), d.String())
	}
	if err != nil {
		dv.log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone reads this node's own setting from its files, since a diverged instance may not run.
func (dv *Judge) ranAlone(ctx context.Context) past.Alone {
	if !dv.records.KeepsList() {
		return past.NotAlone
	}
	ctx, cancel := dv.req.FinalContext(ctx)
	defer cancel()
	settings, err := dv.db.Settings(ctx, syncrep.ListSetting)
	return past.AloneBy(settings[syncrep.ListSetting], err)
}

// Compared says whether the primary's history was held against what is here, or there is
// nothing to compare: one that refuses the connection tells nothing of it.
func Compared(up pg.Upstream, err error) bool {
	return err == nil && (up.History.Timeline != 0 || up.Foreign)
}
