package archive

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/background"
)

// Monitor does the upkeep of a primary, or of a standby that streams, if a check is due. An error is only logged.
func (ar *Backfiller) Monitor(ctx context.Context, status query.Status) {
	st, interval := ar.State.Get(), checkInterval
	if st.ArchiveCheckSoon {
		interval = retryInterval
	}
	checked := func(st *State) *time.Time { return &st.ArchiveCheckedAt }
	if !ar.Req.Recurring() || !ar.State.Due(ar.Host, interval, checked) {
		return
	}
	ctx, cancel := timing.ForUpkeep(ctx, st.ArchiveCheckSoon)
	defer cancel()
	v, err := ar.check(ctx, status)
	if err != nil {
		ar.Log.Infof("a later monitor checks which WAL the archive lacks: %v", err)
	}
	soon := err != nil || v.owesEarlierWAL()
	ar.State.Update(func(st *State) { st.ArchiveCheckSoon = soon })
}

func (ar *Backfiller) check(ctx context.Context, status query.Status) (*view, error) {
	v, err := ar.look(ctx, status)
	if err != nil {
		return nil, err
	}
	if v.ownsArchive {
		if err := ar.restoreGaps(ctx, v); err != nil {
			return nil, err
		}
	}
	switch {
	case !v.ownsArchive:
		err = errors.Join(ar.forgetEnd(ctx, v), ar.releaseSlot(ctx, v, "this node has nothing to archive"))
	case !v.primary:
		err = errors.Join(ar.keepLate(ctx, v), ar.keepForArchive(ctx, v))
	case v.isReviewed():
		err = errors.Join(ar.advance(ctx, v), ar.releaseSlot(ctx, v, "a primary keeps what it has not archived"))
	}
	mayLackPlaceholders := v.primary && ar.State.Get().PlaceholdersFor != v.Timeline && len(v.Skipped()) > 0
	if mayLackPlaceholders || v.owesEarlierWAL() {
		ar.StartBackfill(ctx)
	}
	if v.hasOwedWAL() {
		err = errors.Join(err, ar.Launcher.Start(ctx, background.ArchiveKept))
	}
	if len(v.kept) == 0 {
		err = errors.Join(err, ar.DB.ResumeRecycling(ctx))
	}
	return v, err
}

// keepForArchive has a standby keep the WAL after the archive's end, and the segments of a gap that could not be
// linked. The slot is made even if that end is not known.
func (ar *Backfiller) keepForArchive(ctx context.Context, v *view) error {
	err := ar.follow(ctx, v)
	from := v.reach(v.end)
	for _, name := range v.unkeptOfGaps() {
		start, _ := v.start(name)
		from = min(from, start)
	}
	if ar.Conf.Slots || v.archiving.HasSlot {
		if failed := ar.Slots.KeepForArchive(ctx, from); failed != nil {
			if !ar.State.Get().ArchiveCheckSoon {
				ar.Log.Warnf("the replication slot for the archive could not be brought up to date: %v", failed)
			}
			return failed
		}
	}
	return err
}

func (ar *Backfiller) releaseSlot(ctx context.Context, v *view, why string) error {
	if !v.archiving.HasSlot {
		return nil
	}
	return ar.Slots.ReleaseForArchive(ctx, why)
}

// owesEarlierWAL reports whether a primary has to see to the files of earlier timelines.
func (v *view) owesEarlierWAL() bool {
	return v.primary && v.ownsArchive && v.archiving.HasCommand &&
		(!v.isReviewed() || len(pending(v.files, v.Timeline)) > 0)
}
