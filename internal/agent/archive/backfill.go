package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// LockSuffix is the suffix of the runtime file that the backfill process locks.
const LockSuffix = ".archive"

// StartBackfill starts the backfill process, unless it is running.
func (ar *Backfiller) StartBackfill(ctx context.Context) {
	if err := ar.Launcher.Start(ctx, background.BackfillArchive); err != nil {
		ar.Log.Infof("whether the archive has all WAL is checked by a later monitor: %v", err)
	}
}

// Backfill is the body of the backfill process.
func (ar *Backfiller) Backfill(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := ar.Host.TryLock(ar.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another backfill is running
	}
	defer lock.Close()
	conn, err := ar.DB.Connect(ctx)
	if query.IsStartingUp(err) {
		conn, err = ar.connectAfterPromotion(ctx)
	}
	if err != nil {
		return reason.Refuse(err)
	}
	defer conn.Close()
	bf := backfill{ar: ar, conn: conn}
	if err := bf.run(ctx); err != nil {
		ar.Log.Infof("a later monitor sees to it that the archive has all WAL: %v", err)
	}
	return ocf.Success, nil
}

// connectAfterPromotion connects to a standby that is closed until its promotion. Without SQL it removes the doubtful
// marks first.
func (ar *Backfiller) connectAfterPromotion(ctx context.Context) (conn system.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, promotionTimeout)
	defer cancel()
	settings, err := ar.DB.Settings(ctx, "archive_mode")
	if err == nil && settings["archive_mode"] != "off" {
		var control datadir.ControlData
		if control, err = ar.DB.Control(ctx); err == nil {
			err = (&backfill{ar: ar, size: wal.LSN(control.Segment)}).unmarkBeforePromotion(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	err = timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		if conn, err = ar.DB.Connect(ctx); query.IsStartingUp(err) {
			return false, nil
		}
		return true, err
	})
	return conn, err
}

// backfill has the WAL of earlier timelines archived, and the placeholders of skipped ones.
type backfill struct {
	ar   *Backfiller
	conn system.Conn

	// the server archives, but not as a standby, so it has marked files as done that nobody may have archived
	onlyAsPrimary bool

	size wal.LSN // of a segment

	sawPromotion bool // the server has become the primary while this process ran

	seen []string // the files whose .done mark has been removed once

	heldBack []string // the files that the archiver is to try only when they are offered
}

func (bf *backfill) run(ctx context.Context) error {
	archiving, err := bf.conn.Archiving(ctx)
	if err != nil {
		return err
	}
	bf.onlyAsPrimary, bf.size = archiving.Archives(), wal.LSN(archiving.Segment)
	status, err := bf.conn.Status(ctx)
	if err != nil {
		return err
	}
	if status.InRecovery && bf.onlyAsPrimary {
		if status, err = bf.awaitPromotion(ctx); err != nil {
			return err
		}
		bf.sawPromotion = true
	} else if status.InRecovery { // no mark is in doubt, and a monitor of the primary asks for the placeholders
		return nil
	}
	v, err := bf.ar.look(ctx, status)
	if err != nil {
		return err
	}
	if bf.onlyAsPrimary && !v.isReviewed() {
		if err := bf.review(ctx, v); err != nil {
			return err
		}
	}
	// The placeholders come first: without them no restore gets to the new timeline's WAL, which is being archived
	// already.
	bf.archivePlaceholders(ctx, v.History)
	if !bf.onlyAsPrimary {
		return nil
	}
	if err := bf.archivePending(ctx, v.History); err != nil {
		return err
	}
	return bf.ar.archiveKept(ctx) // the archive may just have come back, and be asked for the segments of a gap
}

// awaitClients gives the clients of a new primary the time to reconnect before its first segment is ended. Their first
// commits would otherwise wait until a standby has received the rest of that segment. It returns an error if the
// server has ended meanwhile, so that the next backfill ends the segment.
func (bf *backfill) awaitClients(ctx context.Context, h wal.History) error {
	if !bf.sawPromotion || len(h.Ancestors) == 0 {
		return nil
	}
	status, err := bf.conn.Status(ctx)
	if err != nil || status.SynchronousStandbyNames == "" {
		return err
	}
	if isEnded := status.Current.LSN/bf.size > h.Parent().End/bf.size; isEnded { // as by the promotion of a failover
		return nil
	}
	if err := runner.Pause(ctx, 2*timing.NewPrimaryWarmup); err != nil {
		return err
	}
	_, err = bf.conn.Status(ctx)
	return err
}

// archiveFirstSegment has the first segment of the new timeline archived soon. An old primary that was cut off may
// archive its own segment for that position, and a restore follows it past the switch point as long as there is no
// other; see datadir.ClusterWAL.
//
// For the same reason a rejoin archives only whole segments before the switch point. This segment has a copy of the
// rest.
func (bf *backfill) archiveFirstSegment(ctx context.Context, h wal.History) {
	if len(h.Ancestors) == 0 {
		return
	}
	if err := bf.endSegment(ctx, h.Parent().End); err != nil {
		bf.ar.Log.Infof("the archive gets the first WAL file of timeline %d only when that is full: %v",
			h.Timeline, err)
	}
}

// archiveLastSegment has the current segment archived if the archive has failed since the start. An administrator who
// has repaired the archive expects a restore to reach all commits up to then, even if the primary writes little.
func (bf *backfill) archiveLastSegment(ctx context.Context) error {
	archived, err := bf.conn.Archived(ctx)
	if err != nil || archived.Failures == 0 {
		return err
	}
	status, err := bf.conn.Status(ctx)
	if err != nil {
		return err
	}
	return bf.endSegment(ctx, status.Current.LSN)
}

func (bf *backfill) endSegment(ctx context.Context, at wal.LSN) error {
	_, noRestorer := bf.ar.DB.OpenRestorer(ctx) // the server itself may only show the agent's filter
	return bf.conn.EndSegment(ctx, at, noRestorer == nil)
}

// archivePending has the WAL of earlier timelines archived, and begins again if the archiver gets stuck at a file.
//
// The search for the files that the archive has assumes that they come first, which may be wrong. Example: the archive
// had the segments 10 to 14, and its retention has removed 10 and 11. It takes those two, and then refuses 12. Each
// round settles at least one file.
func (bf *backfill) archivePending(ctx context.Context, h wal.History) error {
	for {
		handed, err := bf.handOver(ctx, h)
		if err != nil || len(handed) == 0 {
			return err
		}
		if stuck, err := bf.failsAtOneOf(ctx, handed); err != nil {
			return err
		} else if !stuck {
			return bf.archiveLastSegment(ctx)
		}
	}
}

// handOver marks the files that the archive already has as done, and hands the others to the archiver. It returns
// those if another round could help with them.
func (bf *backfill) handOver(ctx context.Context, h wal.History) (handed []string, err error) {
	files, err := bf.ar.DB.WALFiles(h)
	if err != nil {
		return nil, err
	}
	names := pending(files, h.Timeline)
	if len(names) == 0 {
		return nil, nil
	}
	has, err := bf.refused(ctx, h, names)
	for errors.Is(err, errArchiveFails) {
		// The files stay held back. If one that the archive has were ready, it would stop the archiver afterwards.
		if err = bf.checkAccepts(ctx, h); err == nil {
			has, err = bf.refused(ctx, h, names)
		}
	}
	if err != nil {
		bf.ar.Log.Debugf("%s of the last timeline are left to the archiver: %v", describeFiles(names), err)
	}
	rest := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(has, name) })
	if len(has) > 0 {
		bf.ar.Log.Warnf("the archive refuses %s of the last timeline, and takes others: they are taken for archived",
			describeFiles(has))
	}
	if len(rest) > 0 && err == nil {
		bf.ar.Log.Infof("this node archives %s, which the last primary may not have archived", describeFiles(rest))
	}
	if err == nil || errors.Is(err, errArchiveInconsistent) { // even then the archive has taken a file
		handed = rest
	}
	if err := bf.ar.DB.MarkWALFiles(has, datadir.ArchiveDone); err != nil {
		return nil, err
	}
	bf.heldBack = nil
	if err := bf.ar.DB.MarkUnarchivedReady(rest); err != nil {
		return nil, err
	}
	return handed, bf.ar.DB.WakeArchiver()
}

// describeFiles names a sorted list of files in a message.
func describeFiles(names []string) string {
	if len(names) == 1 {
		return "the WAL file " + names[0]
	}
	return fmt.Sprintf("%d WAL files (%s to %s)", len(names), names[0], names[len(names)-1])
}
