package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
)

// A restore looks for the latest timeline by asking for one history file after the other, and stops at the first that
// is missing. Example: a backup is on timeline 1, and a promotion has skipped 2 and 3 to begin 4. Without files for 2
// and 3, the restore ends with the last WAL of timeline 1, and reports success. So the primary archives a
// wal.Placeholder for each skipped number.
//
// It archives 4, then 3, then 2. The search then ends at 1 or at 4, and never at a placeholder, with which no standby
// starts.

// archivePlaceholders gives each skipped number of h a history file in pg_wal, where standbys ask for it, and in the
// archive.
//
// The numbers come from the primary's own history, which also covers those that another node has skipped.
// PostgreSQL's archiver does the work, so archive_library and pgBackRest's asynchronous mode need nothing
// special. The other cases:
//   - The archive refuses a placeholder, because it has the real file. That counts as archived. The node marks the file
//     as .pgsqlms in archive_status, or every promotion would cost failed attempts.
//   - The node that has really begun the timeline returns. Its rejoin withholds the real file. If the node is promoted
//     again instead, an archive that refuses the file takes none of its WAL, and `pgsqlms status` shows that.
//   - A lost site boots, and finds the timeline of the takeover in a shared archive. It promotes no node, because
//     PostgreSQL would begin an even later timeline there.
//   - With archive_mode=always, a standby archives the placeholders that it receives in its own order. They have the
//     same text, and the primary offers them, too.
//   - pg_receivewal fetches no placeholder, and nothing can make it. Its archive needs an archive_command as well
//     (docs/backups.md), and `pgsqlms check` says so.
func (bf *backfill) archivePlaceholders(ctx context.Context, h wal.History) {
	numbers, err := bf.prepareHistories(h)
	done := false
	if err == nil && len(numbers) > 0 {
		done, err = bf.awaitOwnHistory(ctx, h)
	}
	switch {
	case err != nil, len(numbers) == 0:
	case done:
		err = bf.offerHistories(ctx, h, numbers)
	case bf.onlyAsPrimary:
		// archiving was turned on later, or unmarkBeforePromotion was so slow that it has met the new timeline's file
		err = bf.offerHistories(ctx, h, slices.Insert(numbers, 0, h.Timeline))
	}
	if err != nil {
		bf.ar.Log.Warnf("a restore from a backup before timeline %d may end at a skipped timeline number, until a "+
			"later attempt has "+
			"archived its history file: %v", h.Timeline, err)
		return
	}
	bf.ar.State.Save(func(st *State) { st.PlaceholdersFor = h.Timeline })
}

// prepareHistories writes the placeholders that the archive may lack. It returns their numbers from the highest down,
// along with the ancestors between them whose real files the archive may lack.
//
// It removes the ready marks of these files, and of all other files of earlier timelines. An interrupted backfill may
// have left one ready that the archive refuses, and the archiver would get to no file behind it.
func (bf *backfill) prepareHistories(h wal.History) (numbers []wal.Timeline, err error) {
	for _, t := range h.Skipped() {
		if confirmed, _ := bf.ar.DB.HasMark(t.HistoryFile(), datadir.ArchiveConfirmed); !confirmed {
			// in doubt, it is checked again
			numbers = append(numbers, t)
			err = errors.Join(err, bf.ar.DB.MarkWALFile(t.HistoryFile(), datadir.Unmarked),
				bf.ar.DB.WritePlaceholder(t))
		}
	}
	if err != nil || len(numbers) == 0 {
		return nil, err
	}
	files, err := bf.ar.DB.WALFiles(h)
	unarchived := pending(files, h.Timeline)
	lowest := slices.Min(numbers)
	for _, name := range unarchived {
		if f := (datadir.WALFile{Name: name}); f.IsHistory() && f.Timeline() > lowest {
			numbers = append(numbers, f.Timeline())
		}
	}
	if err == nil && bf.onlyAsPrimary {
		err = bf.holdBack(unarchived)
	}
	slices.Sort(numbers)
	slices.Reverse(numbers)
	return numbers, err
}

// awaitOwnHistory waits while the history file of h's timeline is ready, and reports whether it is marked as done then.
func (bf *backfill) awaitOwnHistory(ctx context.Context, h wal.History) (done bool, err error) {
	name := h.Timeline.HistoryFile()
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	// The archiver is woken only once: while the archive fails, PostgreSQL's own attempts are enough.
	if err := bf.ar.DB.WakeArchiver(); err != nil {
		return false, err
	}
	err = timing.Poll(ctx, pollInterval, func() (bool, error) {
		ready, err := bf.ar.DB.HasMark(name, datadir.ArchiveReady)
		if err == nil {
			_, err = bf.conn.Archived(ctx) // fails when the server has stopped
		}
		return !ready, err
	})
	if err != nil {
		return false, err
	}
	return bf.ar.DB.HasMark(name, datadir.ArchiveDone)
}

// offerHistories hands the archiver one file at a time, because PostgreSQL would archive the lowest number first.
func (bf *backfill) offerHistories(ctx context.Context, h wal.History, numbers []wal.Timeline) error {
	for _, t := range numbers {
		has, err := bf.isRestorable(ctx, t, h.Timeline)
		if err != nil && bf.hasWaitedForRestoreCommand() {
			bf.ar.Log.Infof("it is not known whether the archive has %s, so it is offered: %v", t.HistoryFile(), err)
			err = nil
		}
		if err == nil && !has {
			_, err = bf.refusedHistories(ctx, h, []string{t.HistoryFile()}) // what the archive refuses, it has
		}
		if err == nil && slices.Contains(h.Skipped(), t) {
			err = bf.ar.DB.MarkWALFile(t.HistoryFile(), datadir.ArchiveConfirmed)
		}
		if err != nil {
			return err
		}
	}
	bf.ar.Log.Infof("the archive has a history file for each number that was skipped before timeline %d", h.Timeline)
	return nil
}

// hasWaitedForRestoreCommand reports whether the promotion is so long ago that the gap is a greater harm than a file
// that is replaced. The action that has started this process may not have noted the promotion yet.
func (bf *backfill) hasWaitedForRestoreCommand() bool {
	promoted := bf.ar.Server.PromotedAt()
	return !promoted.IsZero() && !system.Within(bf.ar.Host, promoted, restorePatience)
}

// isRestorable reports whether restore_command delivers the history file of timeline t. Such a file is not offered. It
// may be that of a timeline which the cluster has given up, and which an administrator may still want to restore.
// pgBackRest would overwrite it, and Barman would report an error.
//
// No exit code tells a missing file from an error: cp has 1 for both, and WAL-G has 1 for an error only. So the file
// counts as missing only if that of timeline own is delivered after the failure, and a second request then fails as one
// for a file that no archive has.
func (bf *backfill) isRestorable(ctx context.Context, t, own wal.Timeline) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	restorer, err := bf.ar.DB.OpenRestorer(ctx)
	if errors.Is(err, restored.ErrNoCommand) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if _, err = restorer.History(ctx, t, false); err == nil {
		return true, nil
	}
	if _, err = restorer.History(ctx, own, false); err != nil {
		return false, fmt.Errorf("%s: %w", own.HistoryFile(), err)
	}
	if _, err = restorer.History(ctx, t, false); err == nil {
		return true, nil
	}
	if _, missing := restorer.History(ctx, restored.NeverArchived, false); !restored.FailAlike(err, missing) {
		return false, fmt.Errorf("restore_command fails for %s in another way than for a missing file: %w",
			t.HistoryFile(), err)
	}
	return false, nil
}
