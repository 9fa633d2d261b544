package archive

import (
	"context"
	"errors"
	"math"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// awaitPromotion removes doubtful marks and then waits for the promotion. The first checkpoint after it would remove
// marked files that no slot keeps.
func (bf *backfill) awaitPromotion(ctx context.Context) (status query.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, promotionTimeout)
	defer cancel()
	if err := bf.unmarkBeforePromotion(ctx); err != nil {
		return status, err
	}
	err = timing.Poll(ctx, pollInterval, func() (bool, error) {
		status, err = bf.conn.Status(ctx)
		return !status.InRecovery, err
	})
	return status, err
}

// unmarkBeforePromotion removes the marks of the files that the last primary may not have archived.
func (bf *backfill) unmarkBeforePromotion(ctx context.Context) error {
	t, err := bf.ar.DB.NewestTimeline()
	if err != nil {
		return err
	}
	h, err := bf.ar.Server.History(t)
	if err != nil {
		return err
	}
	_, err = bf.unmarkUnarchived(ctx, &view{segments: segments{h.After(t+1, math.MaxUint64), bf.size}})
	return err
}

// review removes the marks of files that the archive may lack, and notes a gap if some of them no longer exist here.
// Afterwards the archive can lack only that gap, and files that are not marked as done.
func (bf *backfill) review(ctx context.Context, v *view) error {
	end, err := bf.unmarkUnarchived(ctx, v)
	if err != nil {
		return err
	}
	if err := bf.awaitClients(ctx, v.History); err != nil {
		return err
	}
	bf.archiveFirstSegment(ctx, v.History)
	if v.files, err = bf.ar.DB.WALFiles(v.History); err != nil { // a checkpoint may have come first
		return err
	}
	if end != 0 {
		err = bf.ar.noteGap(ctx, v, span{end, v.heldFrom()})
	} else if len(v.Ancestors) > 0 {
		bf.ar.Log.Infof("it is not known what the last primary had archived: all WAL of its timeline that is here is " +
			"archived again")
	}
	if err != nil {
		return err
	}
	return bf.ar.DB.NoteArchiveEnd(ctx, wal.Position{Timeline: v.Timeline, LSN: end})
}

// unmarkUnarchived removes the .done marks of earlier timelines' complete files after the archive's end or in a gap,
// and returns that end; zero if it is not known.
func (bf *backfill) unmarkUnarchived(ctx context.Context, v *view) (end wal.LSN, err error) {
	published, publishedErr := bf.ar.published(ctx)
	stored, storedErr := bf.ar.DB.ArchiveEnd()
	files, filesErr := bf.ar.DB.WALFiles(v.History)
	if err := errors.Join(publishedErr, storedErr, filesErr); err != nil {
		return 0, err
	}
	last := "" // the last segment that is known to be archived
	if end = v.reachOfLatest(stored, published); end != 0 {
		last = v.name(end - v.size)
	}
	var doubtful []string
	for _, f := range files {
		if f.Mark != datadir.ArchiveDone || f.Name <= last && !v.isInGap(f.Name) || f.Timeline() == v.Timeline ||
			!f.IsSegment() && !f.IsHistory() || slices.Contains(bf.seen, f.Name) {
			continue
		}
		doubtful = append(doubtful, f.Name)
	}
	bf.seen = append(bf.seen, doubtful...)
	return end, bf.ar.DB.MarkWALFiles(doubtful, datadir.Unmarked)
}
