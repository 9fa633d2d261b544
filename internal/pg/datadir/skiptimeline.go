package datadir

import (
	"context"
	"fmt"
	"os"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// SkipTimeline keeps later promotions of this instance from using timeline t, which another node has begun without this
// one knowing. Two timelines with one ID are indistinguishable: the other node would be accepted as a standby.
//
// A promotion takes the ID after the unbroken run of history files in pg_wal (findNewestTimeLine in PostgreSQL's
// timeline.c). So t gets a wal.Placeholder, unless it has a file. A running standby finds that it cannot follow t, and
// logs that. Standbys of this instance that come from before t request all files in between, and get this one.
//
// A standby does not start while a placeholder is the last file, so Launch removes it again. Call this just before
// Promote.
//
// It runs as the system user. If the name is taken by something other than a regular file, the error wraps
// ErrNotRegular.
func (d *Dir) SkipTimeline(_ context.Context, t wal.Timeline) error {
	if t < 2 {
		return fmt.Errorf("cannot skip timeline %d: expected 2 or higher, no promotion begins a lower one", t)
	}
	err := d.AsUser(func() error { return safefile.CreateOnce(d.cfg.DataDir, d.Path(historyPath(t)), wal.Placeholder) })
	if err != nil {
		return fmt.Errorf("cannot keep a promotion from beginning timeline %d once more: %w", t, err)
	}
	return nil
}

// WritePlaceholder gives a number that a primary's history has skipped a wal.Placeholder that can be archived. The file
// may be missing, as in a clone, or have no parent. The history file of a timeline that another node has really begun
// stays.
func (d *Dir) WritePlaceholder(t wal.Timeline) error {
	return d.AsUser(func() error {
		if file, found := d.historyFile(t); found && !file.Skipped {
			return file.Err
		}
		path := d.Path(historyPath(t))
		if text, err := safefile.Read(path, safefile.MaxLarge); err == nil && string(text) == wal.Placeholder {
			return nil
		}
		return safefile.ReplaceWithMode(path, wal.Placeholder, safefile.FileMode(d.cfg.DataDir))
	})
}

// RemoveSkippedTimelines removes the placeholders of SkipTimeline that no promotion followed, here or on the primary
// they were fetched from. Those below a real history file stay, because standbys request them.
func (d *Dir) RemoveSkippedTimelines() error {
	return d.AsUser(func() error {
		known, err := d.historyFiles()
		if err != nil {
			return err
		}
		for _, t := range d.danglingTimelines(known) {
			if err := os.Remove(d.Path(historyPath(t))); err != nil {
				return fmt.Errorf("the history file of a skipped timeline, with which a standby does not start: %w",
					err)
			}
		}
		return nil
	})
}

// danglingTimelines returns the placeholder timelines that no unbroken run of history files connects to a later real
// one. known is in ascending order.
func (d *Dir) danglingTimelines(known []wal.Timeline) (found []wal.Timeline) {
	useful := wal.Timeline(0)
	for _, t := range slices.Backward(known) {
		h, err := d.History(t)
		switch {
		case err != nil, !h.IsPlaceholder(), t+1 == useful:
			useful = t
		default:
			found = append(found, t)
		}
	}
	return found
}
