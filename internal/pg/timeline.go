package pg

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/wal"
)

// History parses a timeline's history file in pg_wal, read as the system user. Timeline 1 has no file and no ancestors. A file
// that is not there wraps fs.ErrNotExist.
func (d *Dir) History(t wal.Timeline) (wal.History, error) {
	if t == 1 {
		return wal.History{Timeline: 1}, nil
	}
	name := historyPath(t)
	text, err := d.readFile(name, safefile.MaxLarge)
	if err != nil {
		return wal.History{}, err
	}
	h, err := wal.ParseHistory(t, string(text))
	if err != nil {
		return wal.History{}, fmt.Errorf("%s: %w", d.path(name), err)
	}
	return h, nil
}

// historyPath returns the path of a timeline's history file, relative to the data directory.
func historyPath(t wal.Timeline) string { return filepath.Join("pg_wal", t.HistoryFile()) }

// historyFiles returns the timelines that have a history file in pg_wal, in ascending order.
func (d *Dir) historyFiles() ([]wal.Timeline, error) {
	names, err := safefile.ListNames(d.path("pg_wal"))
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

// replayTimelineFromFiles finds the timeline that a standby replays from pg_control and pg_wal: the newest one that has a segment
// for the replay position, unless it has a history file whose ancestors lack the position in pg_control.
//
// A diverged standby can have segments of a timeline that it cannot follow, because its WAL receiver streams them all the same.
// Until pg_control has passed the switch point, such a timeline is taken for the one that is replayed.
func (i *Instance) replayTimelineFromFiles(w walEnds) (wal.Timeline, error) {
	stored, err := i.storedTimelines(w.replay, w.segmentBytes)
	if err != nil {
		return 0, err
	}
	for _, t := range slices.Backward(stored) {
		if t <= w.control.Timeline {
			break
		}
		if h, err := i.knownHistory(t); err != nil || len(h.Ancestors) == 0 || h.Contains(w.control) {
			return t, err
		}
	}
	return w.control.Timeline, nil
}

// positionInHistory returns the position of an LSN in the history of timeline t. Without t's history file the LSN is taken to
// be on t.
func (d *Dir) positionInHistory(t wal.Timeline, place wal.LSN) (wal.Position, error) {
	h, err := d.knownHistory(t)
	if err != nil {
		return wal.Position{}, err
	}
	return wal.Position{Timeline: h.At(place), LSN: place}, nil
}

// knownHistory is History, but returns a history without ancestors if the file is missing.
func (d *Dir) knownHistory(t wal.Timeline) (wal.History, error) {
	h, err := d.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.History{Timeline: t}, nil
	}
	return h, err
}

// storedTimelines returns the timelines of which pg_wal has the segment that holds the last byte before end, in ascending order.
func (d *Dir) storedTimelines(end wal.LSN, segmentBytes uint64) ([]wal.Timeline, error) {
	if end == 0 {
		return nil, nil
	}
	var names []string
	err := d.asUser(func() (err error) {
		names, err = safefile.ListNames(d.path("pg_wal"))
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
