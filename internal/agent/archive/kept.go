package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
)

// A former primary keeps the segments that it has not archived, and every standby those of a gap; see
// datadir.KeptWALDir. As a rule the next primary has the former, too. So they are left alone until the archive's end
// has passed them, because two nodes should not archive one file at the same time. Only the segments of a gap are
// archived at once.

// KeptLockSuffix is the suffix of the runtime file that the process of ArchiveKept locks.
const KeptLockSuffix = ".kept-wal"

var errRefused = errors.New("archive_command has failed")

// keepLate keeps what a standby has of a gap, which may be the only copy, and the segments that are marked as ready.
// Those are left to keep if the standby was started by hand, or its start had no time or no disk space for it.
func (ar *Backfiller) keepLate(ctx context.Context, v *view) error {
	isUnkept := func(f datadir.WALFile) bool {
		return f.Mark == datadir.ArchiveReady && f.IsSegment() && !v.keeps(f.Name)
	}
	names := v.unkeptOfGaps()
	if v.archiving.Recycles { // the action that has kept these may have ended before its reload
		names = append(names, slices.DeleteFunc(slices.Clone(v.kept), func(name string) bool {
			return !v.hasInWAL(name)
		})...)
	}
	if len(names) == 0 && !slices.ContainsFunc(v.files, isUnkept) {
		return nil
	}
	_, err := ar.DB.KeepUnarchived(ctx, names...)
	kept, unlisted := ar.DB.KeptSegments() // also what a failure has left
	v.kept = slices.Compact(slices.Sorted(slices.Values(append(kept, v.kept...))))
	return errors.Join(err, unlisted, ar.DB.Reload(ctx))
}

// KeepGaps is keepLate for a caller that is about to give up the slot for the archive.
func (ar *Backfiller) KeepGaps(ctx context.Context) error {
	status, err := ar.Server.Status(ctx)
	if err != nil || !status.InRecovery {
		return err
	}
	v, err := ar.look(ctx, status)
	if err != nil || !v.ownsArchive {
		return err
	}
	return ar.keepLate(ctx, v)
}

// unkeptOfGaps returns the segments in pg_wal that are in a gap, and are not kept.
func (v *view) unkeptOfGaps() (names []string) {
	for _, f := range v.files {
		if v.isInGap(f.Name) && !v.keeps(f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// ArchiveKept is the body of the process that calls awaitRoom and deliverOwed.
func (ar *Backfiller) ArchiveKept(ctx context.Context) (ocf.ExitCode, error) {
	if err := ar.archiveKept(ctx); err != nil {
		ar.Log.Infof("a later monitor sees to the WAL that this node keeps for the archive: %v", err)
	}
	return ocf.Success, nil
}

func (ar *Backfiller) archiveKept(ctx context.Context) error {
	lock, err := ar.Host.TryLock(ar.Dir.Path(KeptLockSuffix))
	if err != nil {
		return nil // another process does it
	}
	defer lock.Close()
	if err := ar.awaitRoom(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, BackfillTimeout)
	defer cancel()
	status, err := ar.Server.Status(ctx)
	if err != nil || status.InRecovery && !status.Streams() { // its history may be outdated
		return err
	}
	v, err := ar.look(ctx, status)
	if err != nil {
		return err
	}
	return ar.deliverOwed(ctx, v)
}

// hasOwedWAL reports whether deliverOwed has something to do.
func (v *view) hasOwedWAL() bool {
	return v.ownsArchive && slices.ContainsFunc(v.gaps, v.worksOn) || slices.ContainsFunc(v.kept, v.isDue)
}

// isDue reports whether it is time to get rid of a kept segment.
func (v *view) isDue(name string) bool {
	start, own := v.start(name)
	if !own || !v.ownsArchive {
		return true
	}
	// Only a segment of the primary's own timeline shows that the archive has worked since the promotion.
	return v.reach(v.end) > max(start, v.first()) && !v.isInGap(name)
}

// deliverOwed has the archive take what this node has of a gap, and removes the kept segments that are due.
//
// Each of those is tried first, since a primary that did not know the archive's end has noted no gap.
func (ar *Backfiller) deliverOwed(ctx context.Context, v *view) error {
	if v.ownsArchive {
		if err := ar.closeGaps(ctx, v); err != nil {
			return err
		}
	}
	due := slices.DeleteFunc(slices.Clone(v.kept), func(name string) bool { return !v.isDue(name) })
	for _, name := range due {
		// A restore would follow a diverged segment.
		if start, own := v.start(name); own && v.archiving.On {
			if err := ar.settle(ctx, v, start); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		if err := ar.DB.DiscardSegment(name); err != nil {
			return err
		}
	}
	if len(due) > 0 {
		ar.Log.Infof("the archive does not need %s any more, which this node has kept", describeFiles(due))
	}
	return nil
}

// settle returns nil if a kept segment that is due is of no more use. It then marks the file in pg_wal as done, so that
// it is not kept again.
//
// Without a restore_command, a refusal is all that an archive can say of a file that it has. The archive's end has
// passed the segment then, and that has to do, as it does with an archive_library.
func (ar *Backfiller) settle(ctx context.Context, v *view, start wal.LSN) error {
	switch err := ar.deliver(ctx, v, start); {
	case errors.Is(err, datadir.ErrOtherWAL):
		ar.Log.Warnf("the kept WAL file %s is removed without being archived: %v", v.name(start), err)
	case v.ownsArchive && errors.Is(err, datadir.ErrNoArchiveCommand):
	case v.ownsArchive && errors.Is(err, errRefused) && !ar.hasRestoreCommand(ctx):
	case err != nil:
		return err
	}
	if !v.hasInWAL(v.name(start)) {
		return nil
	}
	return ar.DB.MarkWALFile(v.name(start), datadir.ArchiveDone)
}

// deliver returns nil if the archive has the segment that begins at an LSN, or takes this node's copy now.
func (ar *Backfiller) deliver(ctx context.Context, v *view, start wal.LSN) error {
	if slices.Contains(v.taken, v.name(start)) { // this node may have removed it by now
		return nil
	}
	err := ar.tryArchive(ctx, v, start)
	if err == nil {
		v.taken = append(v.taken, v.name(start))
	}
	return err
}

func (ar *Backfiller) tryArchive(ctx context.Context, v *view, start wal.LSN) error {
	name := v.name(start)
	if mark, found := v.markOf(name); found && v.primary { // its archiver sees to it
		if mark != datadir.ArchiveDone || !v.isReviewed() {
			return fmt.Errorf("%s waits for the archiver", name)
		}
		return nil
	}
	if ar.isArchived(ctx, v, start) {
		return nil
	}
	if !v.holds(start) {
		return fmt.Errorf("this node does not have %s", name)
	}
	taken, err := ar.DB.ArchiveSegment(ctx, name, v.History)
	switch {
	case taken:
		ar.Log.Infof("%s is archived from this node's copy", name)
		return nil
	case err == nil:
		err = errRefused
	}
	ar.Log.Debugf("%s is not archived from this node's copy: %v", name, err)
	return err
}

func (ar *Backfiller) hasRestoreCommand(ctx context.Context) bool {
	_, err := ar.DB.OpenRestorer(ctx)
	return !errors.Is(err, restored.ErrNoCommand)
}

// isArchived reports whether restore_command delivers the whole segment that begins at an LSN.
func (ar *Backfiller) isArchived(ctx context.Context, v *view, start wal.LSN) bool {
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	restorer, err := ar.DB.OpenRestorer(ctx)
	if err != nil {
		return false
	}
	found, err := restorer.Segment(ctx, wal.Position{Timeline: v.At(start + v.size), LSN: start}, false)
	return err == nil && found.Complete && found.Name == v.name(start)
}
