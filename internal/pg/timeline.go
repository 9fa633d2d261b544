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
func (i *Instance) History(t wal.Timeline) (wal.History, error) {
	if t == 1 {
		return wal.History{Timeline: 1}, nil
	}
	name := historyPath(t)
	text, err := i.readFile(name, safefile.MaxLarge)
	if err != nil {
		return wal.History{}, err
	}
	h, err := wal.ParseHistory(t, string(text))
	if err != nil {
		return wal.History{}, fmt.Errorf("%s: %w", i.path(name), err)
	}
	return h, nil
}

// historyPath returns the path of a timeline's history file, relative to the data directory.
func historyPath(t wal.Timeline) string { return filepath.Join("pg_wal", t.HistoryFile()) }

// historyFiles returns the timelines that have a history file in pg_wal, in ascending order.
func (i *Instance) historyFiles() ([]wal.Timeline, error) {
	names, err := safefile.ListNames(i.path("pg_wal"))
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

// positionFromFiles finds the timeline of an LSN in a standby's WAL from the files in pg_wal. It takes the newest timeline that
// has a segment for that LSN, and looks the LSN up in that timeline's history.
func (i *Instance) positionFromFiles(place wal.LSN, atLeast wal.Timeline, segmentBytes uint64) (wal.Position, error) {
	stored, err := i.newestStored(place, segmentBytes)
	if err != nil {
		return wal.Position{}, err
	}
	return i.positionInHistory(max(atLeast, stored), place)
}

// positionInHistory returns the position of an LSN in the history of timeline t. Without t's history file the LSN is taken to
// be on t.
func (i *Instance) positionInHistory(t wal.Timeline, place wal.LSN) (wal.Position, error) {
	h, err := i.knownHistory(t)
	if err != nil {
		return wal.Position{}, err
	}
	return wal.Position{Timeline: h.At(place), LSN: place}, nil
}

// knownHistory is History, but returns a history without ancestors if the file is missing.
func (i *Instance) knownHistory(t wal.Timeline) (wal.History, error) {
	h, err := i.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.History{Timeline: t}, nil
	}
	return h, err
}

// newestStored returns the newest timeline of which pg_wal has the segment that holds the last byte before end; zero when it
// has none.
func (i *Instance) newestStored(end wal.LSN, segmentBytes uint64) (wal.Timeline, error) {
	if end == 0 {
		return 0, nil
	}
	var names []string
	err := i.asUser(func() (err error) {
		names, err = safefile.ListNames(i.path("pg_wal"))
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("cannot list the write-ahead log: %w", err)
	}
	return newestSegment(names, wal.SegmentSuffix(end-1, segmentBytes)), nil
}

// newestSegment returns the highest timeline among the segments with that suffix.
func newestSegment(names []string, suffix string) (newest wal.Timeline) {
	for _, name := range names {
		t, err := wal.TimelineOfSegment(name)
		if err == nil && name[8:] == suffix {
			newest = max(newest, t)
		}
	}
	return newest
}
