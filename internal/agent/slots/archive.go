package slots

import (
	"context"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// KeepForArchive has a standby keep the WAL from an LSN on, by the slot query.ArchiveSlot. A new slot begins at the
// last restartpoint. A server that is to have no slots, or sets no limit for them, gets none.
func (sl *Manager) KeepForArchive(ctx context.Context, from wal.LSN) error {
	return sl.withArchiveSlot(ctx, func(ctx context.Context, ss *session) error {
		if !sl.Conf.Slots || !ss.slots.Bounded() {
			return ss.dropInactive(ctx, []string{query.ArchiveSlot}, "slots are off, or have no limit")
		}
		return ss.keepOne(ctx, query.ArchiveSlot, from)
	})
}

// ReleaseForArchive drops that slot.
func (sl *Manager) ReleaseForArchive(ctx context.Context, why string) error {
	return sl.withArchiveSlot(ctx, func(ctx context.Context, ss *session) error {
		return ss.dropInactive(ctx, []string{query.ArchiveSlot}, why)
	})
}

func (sl *Manager) withArchiveSlot(ctx context.Context, run task) error {
	return sl.withOtherSlots(ctx, []string{query.ArchiveSlot}, run)
}
