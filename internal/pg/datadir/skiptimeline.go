package datadir

import (
	"context"
	"fmt"
	"os"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/wal"
)

// SkipTimeline keeps later promotions of this instance from using timeline t, which another node has begun without this one
// knowing. Two timelines with one ID are indistinguishable: the other node would be accepted as a standby.
//
// A promotion takes the ID after the unbroken run of history files in pg_wal (findNewestTimeLine in PostgreSQL's timeline.c).
// So t gets a placeholder file, unless it has one, with a comment and no parent. A running standby finds that t does not
// descend from its timeline, logs that, and does not follow it. Standbys of this instance that come from before t request all
// files in between, and get this one.
//
// A starting standby would follow t anyway and find no WAL there, so Launch removes the file again. Call this just before
// Promote.
//
// It runs as the system user. If the name is taken by something other than a regular file, the error wraps ErrNotRegular.
func (d *Dir) SkipTimeline(_ context.Context, t wal.Timeline) error {
	if t < 2 {
		return fmt.Errorf("cannot skip timeline %d: expected 2 or higher, no promotion begins a lower one", t)
	}
	err := d.AsUser(func() error { return d.createHistory(t) })
	if err != nil {
		return fmt.Errorf("cannot keep a promotion from beginning timeline %d once more: %w", t, err)
	}
	return nil
}

// createHistory writes the placeholder history file. Even if a crash truncates it, it holds only a comment.
func (d *Dir) createHistory(t wal.Timeline) error {
	return safefile.CreateOnce(d.cfg.DataDir, d.Path(historyPath(t)), fmt.Sprintf(
		"# pgsqlms: another node began timeline %d, which is not known here. No timeline of this node may have that\n"+
			"# number. While there is no history file of a higher number, a standby does not start with this file.\n", t))
}

// RemoveSkippedTimelines removes the placeholders of SkipTimeline that no promotion followed, here or on the primary they were
// fetched from. These are history files without a parent, which PostgreSQL never writes. Those below a real history file stay,
// because standbys request them.
func (d *Dir) RemoveSkippedTimelines() error {
	return d.AsUser(func() error {
		known, err := d.historyFiles()
		if err != nil {
			return err
		}
		for _, t := range d.danglingTimelines(known) {
			if err := os.Remove(d.Path(historyPath(t))); err != nil {
				return fmt.Errorf("a history file without a parent, with which a standby does not start: %w", err)
			}
		}
		return nil
	})
}

// danglingTimelines returns the placeholder timelines that no unbroken run of history files connects to a later real one. known
// is in ascending order.
func (d *Dir) danglingTimelines(known []wal.Timeline) (found []wal.Timeline) {
	useful := wal.Timeline(0)
	for _, t := range slices.Backward(known) {
		h, err := d.History(t)
		switch {
		case err != nil, len(h.Ancestors) > 0, t+1 == useful:
			useful = t
		default:
			found = append(found, t)
		}
	}
	return found
}
