package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// LockSuffix is the suffix of the runtime file that the backfill process locks.
const LockSuffix = ".archive"

// StartBackfill starts the backfill process, unless it is running.
func (ar *Keeper) StartBackfill(ctx context.Context) {
	if err := ar.Launcher.Start(ctx, background.BackfillArchive); err != nil {
		ar.Log.Infof("whether the archive has all WAL is checked by a later monitor: %v", err)
	}
}

// Backfill is the body of the backfill process.
func (ar *Keeper) Backfill(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := ar.Host.TryLock(ar.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil //nolint:nilerr // another backfill is running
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
func (ar *Keeper) connectAfterPromotion(ctx context.Context) (conn system.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, promotionTimeout)
	defer cancel()
	settings, err := ar.DB.Settings(ctx, "archive_mode")
	if err == nil && settings["archive_mode"] != "off" {
		var published map[string]string
		if published, err = ar.CRM.PrivateOfAll(ctx, ar.Req.Attribute(attribute.Archived.Name)); err == nil {
			err = (&backfill{ar: ar}).unmarkBeforePromotion(published)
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
	ar   *Keeper
	conn system.Conn

	// the server archives, but not as a standby, so it has marked files as done that nobody may have archived
	onlyAsPrimary bool

	seen []string // the files whose .done mark has been removed once

	heldBack []string // the files that the archiver is to try only when they are offered
}

func (bf *backfill) run(ctx context.Context) (err error) {
	if bf.onlyAsPrimary, err = bf.conn.Archives(ctx); err != nil {
		return err
	}
	status, err := bf.conn.Status(ctx)
	if err != nil {
		return err
	}
	t := status.Current.Timeline
	if bf.onlyAsPrimary {
		t, err = bf.prepare(ctx, status)
	} else if status.InRecovery { // no mark is in doubt, and a monitor of the primary asks for the placeholders
		return nil
	}
	if err != nil {
		return err
	}
	h, err := bf.ar.Server.History(t)
	if err != nil {
		return err
	}
	// The placeholders come first: without them no restore gets to the new timeline's WAL, which is being archived
	// already.
	bf.archivePlaceholders(ctx, h)
	if !bf.onlyAsPrimary {
		return nil
	}
	return bf.archivePending(ctx, h)
}

// prepare waits for the end of the promotion, and returns the new timeline. Afterwards the archive can lack only files
// that are not marked as done.
func (bf *backfill) prepare(ctx context.Context, status query.Status) (wal.Timeline, error) {
	if !status.InRecovery && bf.ar.State.Get().ArchiveReviewedFor == status.Current.Timeline {
		return status.Current.Timeline, nil
	}
	wait, cancel := context.WithTimeout(ctx, promotionTimeout)
	defer cancel()
	published, err := bf.ar.CRM.PrivateOfAll(wait, bf.ar.Req.Attribute(attribute.Archived.Name))
	if err == nil && status.InRecovery {
		status, err = bf.awaitPromotion(wait, published)
	}
	if err != nil {
		return 0, err
	}
	return status.Current.Timeline, bf.review(ctx, status.Current.Timeline, published)
}

// awaitPromotion removes doubtful marks and then waits for the promotion. The first checkpoint after it would remove
// marked files.
func (bf *backfill) awaitPromotion(ctx context.Context, published map[string]string) (status query.Status, err error) {
	if err := bf.unmarkBeforePromotion(published); err != nil {
		return status, err
	}
	err = timing.Poll(ctx, pollInterval, func() (bool, error) {
		status, err = bf.conn.Status(ctx)
		return !status.InRecovery, err
	})
	return status, err
}

// unmarkBeforePromotion removes the marks of the files that the last primary may not have archived.
func (bf *backfill) unmarkBeforePromotion(published map[string]string) error {
	t, err := bf.ar.DB.NewestTimeline()
	if err != nil {
		return err
	}
	h, err := bf.ar.Server.History(t)
	if err != nil {
		return err
	}
	h.Ancestors = append(slices.Clone(h.Ancestors), wal.Ancestor{Timeline: t, End: math.MaxUint64})
	h.Timeline = t + 1
	return bf.unmarkAfter(h, lastPublished(published, h))
}

// review removes the marks of files that the archive may lack, and publishes a gap if some of them no longer exist
// here.
func (bf *backfill) review(ctx context.Context, t wal.Timeline, published map[string]string) error {
	h, err := bf.ar.Server.History(t)
	if err != nil {
		return err
	}
	last := lastPublished(published, h)
	if err := bf.unmarkAfter(h, last); err != nil {
		return err
	}
	bf.ar.inheritGaps(ctx)
	if last == "" {
		bf.ar.Log.Infof("it is not known what the last primary had archived: all WAL of its timeline that is here is " +
			"archived again")
	} else if files, err := bf.ar.DB.WALFiles(h); err == nil {
		control, _ := bf.ar.DB.Control(ctx) // without the segment size, no gap is found
		if from, to := gap(last, files, control.Segment); from != "" {
			bf.ar.publishGap(ctx, from, to)
		}
	}
	bf.archiveFirstSegment(ctx, h)
	bf.ar.State.Save(func(st *State) { st.ArchiveReviewedFor = t })
	return nil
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
	_, noRestorer := bf.ar.DB.OpenRestorer(ctx) // the server itself may only show the agent's filter
	if err := bf.conn.EndFirstSegment(ctx, h.Parent().End, noRestorer == nil); err != nil {
		bf.ar.Log.Infof("the archive gets the first WAL file of timeline %d only when that is full: %v",
			h.Timeline, err)
	}
}

// unmarkAfter removes the .done marks of earlier timelines' complete files after last, the last file known to be
// archived.
func (bf *backfill) unmarkAfter(h wal.History, last string) error {
	files, err := bf.ar.DB.WALFiles(h)
	if err != nil {
		return err
	}
	var doubtful []string
	for _, f := range files {
		if f.Mark != datadir.ArchiveDone || f.Name <= last || f.Timeline() == h.Timeline || !f.IsSegmentOrHistory() ||
			slices.Contains(bf.seen, f.Name) {
			continue
		}
		doubtful = append(doubtful, f.Name)
	}
	bf.seen = append(bf.seen, doubtful...)
	return bf.ar.DB.MarkWALFiles(doubtful, datadir.Unmarked)
}

// archivePending has the WAL of earlier timelines archived, and begins again if the archiver gets stuck at a file.
//
// The search for the files that the archive has assumes that they come first, which may be wrong. Example: the archive
// had the segments 10 to 14, and its retention has removed 10 and 11. It takes those two, and then refuses 12. Each
// round settles at least one file.
func (bf *backfill) archivePending(ctx context.Context, h wal.History) error {
	for firstRound := true; ; firstRound = false {
		handed, err := bf.handOver(ctx, h, firstRound)
		if err != nil || len(handed) == 0 {
			return err
		}
		if stuck, err := bf.failsAtOneOf(ctx, handed); !stuck {
			return err
		}
	}
}

// handOver marks the files that the archive already has as done, and hands the others to the archiver. It returns
// those if another round could help with them.
func (bf *backfill) handOver(ctx context.Context, h wal.History, firstRound bool) (handed []string, err error) {
	files, err := bf.ar.DB.WALFiles(h)
	if err != nil {
		return nil, err
	}
	_, names := progress(files, h.Timeline)
	if len(names) == 0 {
		return nil, nil
	}
	has, err := bf.refused(ctx, h, names)
	if err != nil {
		bf.ar.Log.Debugf("%s of the last timeline are left to the archiver: %v", describeFiles(names), err)
	}
	// Only a failing archive starts the pause. After another error, such as a crash of the server, a refused file must
	// not hold up all WAL for that long. Nor after a short outage, which is what may have begun a later round.
	if firstRound && errors.Is(err, errArchiveFails) {
		bf.ar.State.Save(func(st *State) { st.ArchiveFailedAt = bf.ar.Host.Now() })
	}
	rest := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(has, name) })
	if len(has) > 0 {
		bf.ar.Log.Warnf("the archive refuses %s of the last timeline, and takes others: they are taken for archived",
			describeFiles(has))
	}
	if len(rest) > 0 && err == nil {
		bf.ar.Log.Infof("%s of the last timeline, which the last primary may not have archived, are archived here",
			describeFiles(rest))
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
