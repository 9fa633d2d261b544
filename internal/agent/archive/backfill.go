package archive

import (
	"context"
	"fmt"
	"math"
	"slices"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// LockSuffix ends the name of the file that the process holds.
const LockSuffix = ".archive"

// StartBackfill starts the process, unless there is one.
func (ar *Keeper) StartBackfill(ctx context.Context) {
	if err := ar.launcher.Start(ctx, background.BackfillArchive); err != nil {
		ar.log.Infof("whether the archive has all WAL is looked at by a later monitor: %v", err)
	}
}

// Backfill is the action of the process.
func (ar *Keeper) Backfill(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := ar.host.TryLock(ar.dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil //nolint:nilerr // there is another one
	}
	defer lock.Close()
	conn, err := ar.db.Connect(ctx)
	if err != nil {
		return reason.Refuse(err)
	}
	defer conn.Close()
	l := archiveBackfill{ar: ar, conn: conn}
	archives, err := conn.Archives(ctx)
	if err == nil && archives {
		err = l.bringIn(ctx)
	}
	if err != nil {
		ar.log.Infof("a later monitor sees to it that the archive has all WAL: %v", err)
	}
	return ocf.Success, nil
}

// archiveBackfill is what was written on timelines that have been left.
type archiveBackfill struct {
	ar   *Keeper
	conn system.Conn

	seen []string // files that the standby had marked as archived
}

func (l *archiveBackfill) bringIn(ctx context.Context) error {
	t, err := l.promoted(ctx)
	if err != nil {
		return err
	}
	return l.settle(ctx, t)
}

// promoted waits for the end of the promotion, and returns the new timeline. By then the archive may lack only what has no mark.
func (l *archiveBackfill) promoted(ctx context.Context) (wal.Timeline, error) {
	status, err := l.conn.Status(ctx)
	if err != nil {
		return 0, err
	}
	if !status.InRecovery && l.ar.state.Get().ArchiveReviewedFor == status.Current.Timeline {
		return status.Current.Timeline, nil
	}
	wait, cancel := context.WithTimeout(ctx, promotionWatched)
	defer cancel()
	told, err := l.ar.crm.PrivateOfAll(wait, l.ar.req.Attribute(attrArchived))
	if err == nil && status.InRecovery {
		status, err = l.awaitPromotion(wait, told)
	}
	if err != nil {
		return 0, err
	}
	return status.Current.Timeline, l.review(ctx, status.Current.Timeline, told)
}

// awaitPromotion takes the marks away before the promotion ends, because the first checkpoint after it removes files.
func (l *archiveBackfill) awaitPromotion(ctx context.Context, told map[string]string) (status pg.Status, err error) {
	t, err := l.ar.db.NewestTimeline()
	if err != nil {
		return status, err
	}
	h, err := l.ar.server.History(t)
	if err != nil {
		return status, err
	}
	h.Ancestors = append(slices.Clone(h.Ancestors), wal.Ancestor{Timeline: t, End: math.MaxUint64})
	h.Timeline = t + 1
	if err := l.doubt(h, furthest(told, h)); err != nil {
		return status, err
	}
	err = timing.Poll(ctx, archiveLook, func() (bool, error) {
		status, err = l.conn.Status(ctx)
		return !status.InRecovery, err
	})
	return status, err
}

// review is for a new primary: it takes the marks from what the archive may lack, and tells what is missing here.
func (l *archiveBackfill) review(ctx context.Context, t wal.Timeline, told map[string]string) error {
	h, err := l.ar.server.History(t)
	if err != nil {
		return err
	}
	last := furthest(told, h)
	if err := l.doubt(h, last); err != nil {
		return err
	}
	l.ar.inheritGaps(ctx)
	if last == "" {
		l.ar.log.Infof("it is not known what the last primary had archived: all WAL of its timeline that is here is archived again")
	} else if files, err := l.ar.db.WALFiles(h); err == nil {
		control, _ := l.ar.db.Control(ctx) // without it there is none to be seen
		if from, to := gap(last, files, control.Segment); from != "" {
			l.ar.publishGap(ctx, from, to)
		}
	}
	l.archiveFork(ctx, h)
	l.ar.state.Save(func(m *State) { m.ArchiveReviewedFor = t })
	return nil
}

// archiveFork has the archive get the first segment of the new timeline soon. An old primary that was cut off may archive its own
// segment of that place, and a restore follows that one past the fork while there is no other, see pg.ClusterWAL.
func (l *archiveBackfill) archiveFork(ctx context.Context, h wal.History) {
	if len(h.Ancestors) == 0 {
		return
	}
	if err := l.conn.EndFirstSegment(ctx, h.Parent().End); err != nil {
		l.ar.log.Infof("the archive gets the first WAL file of timeline %d only when that is full: %v", h.Timeline, err)
	}
}

// doubt takes the marks from complete files after the last one that is known to be in the archive.
func (l *archiveBackfill) doubt(h wal.History, last string) error {
	files, err := l.ar.db.WALFiles(h)
	if err != nil {
		return err
	}
	var doubtful []string
	for _, f := range files {
		if f.Mark != pg.ArchiveDone || f.Name <= last || f.Timeline() == h.Timeline || !f.IsSegmentOrHistory() || slices.Contains(l.seen, f.Name) {
			continue
		}
		doubtful = append(doubtful, f.Name)
	}
	l.seen = append(l.seen, doubtful...)
	return l.ar.db.MarkWALFiles(doubtful, pg.Unmarked)
}

// settle has the archiver take what the archive lacks.
func (l *archiveBackfill) settle(ctx context.Context, t wal.Timeline) error {
	h, err := l.ar.server.History(t)
	if err != nil {
		return err
	}
	files, err := l.ar.db.WALFiles(h)
	if err != nil {
		return err
	}
	_, names := reach(files, t)
	if len(names) == 0 {
		return nil
	}
	has, err := l.refused(ctx, h, names)
	if err != nil {
		l.ar.log.Debugf("%s of the last timeline are left to the archiver: %v", filesText(names), err)
		l.ar.state.Save(func(m *State) { m.ArchiveFailedAt = l.ar.host.Now() })
	}
	rest := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(has, name) })
	if len(has) > 0 {
		l.ar.log.Warnf("the archive refuses %s of the last timeline, and takes others: they are taken for archived", filesText(has))
	}
	if len(rest) > 0 && err == nil {
		l.ar.log.Infof("%s of the last timeline, which the last primary may not have archived, are archived here", filesText(rest))
	}
	if err := l.ar.db.MarkWALFiles(has, pg.ArchiveDone); err != nil {
		return err
	}
	if err := l.ar.db.MarkUnarchivedReady(rest); err != nil {
		return err
	}
	return l.ar.db.WakeArchiver()
}

func filesText(names []string) string {
	if len(names) == 1 {
		return "the WAL file " + names[0]
	}
	return fmt.Sprintf("%d WAL files (%s to %s)", len(names), names[0], names[len(names)-1])
}
