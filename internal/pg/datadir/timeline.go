package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// History parses a timeline's history file in pg_wal, read as the system user. Timeline 1 has no file and no ancestors.
// A file that is not there wraps fs.ErrNotExist.
func (d *Dir) History(t wal.Timeline) (wal.History, error) {
	if t == 1 {
		return wal.History{Timeline: 1}, nil
	}
	name := historyPath(t)
	text, err := d.ReadFile(name, safefile.MaxLarge)
	if err != nil {
		return wal.History{}, err
	}
	h, err := wal.ParseHistory(t, string(text))
	if err != nil {
		return wal.History{}, fmt.Errorf("%s: %w", d.Path(name), err)
	}
	return h, nil
}

// historyPath returns the path of a timeline's history file, relative to the data directory.
func historyPath(t wal.Timeline) string { return filepath.Join("pg_wal", t.HistoryFile()) }

// historyFiles returns the timelines that have a history file in pg_wal, in ascending order.
func (d *Dir) historyFiles() ([]wal.Timeline, error) {
	names, err := safefile.ListNames(d.Path("pg_wal"))
	if err != nil {
		return nil, err
	}
	var timelines []wal.Timeline
	for _, name := range names {
		if t, found := timelineOfHistory(name); found {
			timelines = append(timelines, t)
		}
	}
	slices.Sort(timelines)
	return timelines, nil
}

// timelineOfHistory reads the name of a history file.
func timelineOfHistory(name string) (wal.Timeline, bool) {
	digits, found := strings.CutSuffix(name, ".history")
	t, err := wal.TimelineOfSegment(digits + strings.Repeat("0", 16))
	return t, found && err == nil && len(digits) == 8
}

// PositionInHistory returns the position of an LSN in the history of timeline t. Without t's history file the LSN is
// taken to be on t.
func (d *Dir) PositionInHistory(t wal.Timeline, place wal.LSN) (wal.Position, error) {
	h, err := d.KnownHistory(t)
	if err != nil {
		return wal.Position{}, err
	}
	return wal.Position{Timeline: h.At(place), LSN: place}, nil
}

// KnownHistory is History, but returns a history without ancestors if the file is missing.
func (d *Dir) KnownHistory(t wal.Timeline) (wal.History, error) {
	h, err := d.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.History{Timeline: t}, nil
	}
	return h, err
}

// StoredTimelines returns the timelines of which pg_wal has the segment that holds the last byte before end, in
// ascending order.
func (d *Dir) StoredTimelines(end wal.LSN, segmentBytes uint64) ([]wal.Timeline, error) {
	if end == 0 {
		return nil, nil
	}
	var names []string
	err := d.AsUser(func() (err error) {
		names, err = safefile.ListNames(d.Path("pg_wal"))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the write-ahead log: %w", err)
	}
	return timelinesOfSegment(names, wal.SegmentSuffix(end-1, segmentBytes)), nil
}

// timelinesOfSegment returns the timelines of the segments with that suffix, in ascending order.
func timelinesOfSegment(names []string, suffix string) (timelines []wal.Timeline) {
	for _, name := range names {
		if t, err := wal.TimelineOfSegment(name); err == nil && name[8:] == suffix {
			timelines = append(timelines, t)
		}
	}
	slices.Sort(timelines)
	return timelines
}
