package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// HistoryFile is a timeline's history file in this node's pg_wal.
type HistoryFile struct {
	History wal.History

	// Modified is when this node wrote the file: at its own promotion, when it learned of the timeline, or when it was
	// cloned.
	Modified time.Time

	// Skipped is set for a placeholder that only keeps the timeline ID from being reused; see SkipTimeline.
	Skipped bool

	// Err is why it cannot be read; then only the timeline of History is set.
	Err error
}

// HistoryFiles returns the history files in pg_wal in ascending order of timelines, read as the system user. Timeline 1
// has none.
func (d *Dir) HistoryFiles() (files []HistoryFile, err error) {
	err = d.AsUser(func() error {
		timelines, err := d.historyFiles()
		if err != nil {
			return fmt.Errorf("cannot list the write-ahead log: %w", err)
		}
		for _, t := range timelines {
			if f, found := d.historyFile(t); found {
				files = append(files, f)
			}
		}
		return nil
	})
	return files, err
}

// RemoveHistory removes the history file of timeline t from pg_wal, as the system user. The server must not run. It
// refuses while pg_wal has a segment of t, which replayTimelineFromFiles would then take for the WAL that the server
// replays.
func (d *Dir) RemoveHistory(_ context.Context, t wal.Timeline) error {
	return d.AsUser(func() error {
		names, err := safefile.ListNames(d.Path("pg_wal"))
		if err != nil {
			return err
		}
		for _, name := range names {
			if of, err := wal.TimelineOfSegment(name); err == nil && of == t {
				return fmt.Errorf("pg_wal has the segment %s, expected none of timeline %d", name, t)
			}
		}
		return os.Remove(d.Path(historyPath(t)))
	})
}

// historyFile reads one history file; found is false if it has been removed. It runs as the system user.
func (d *Dir) historyFile(t wal.Timeline) (file HistoryFile, found bool) {
	file.History.Timeline = t
	path := d.Path(historyPath(t))
	f, err := safefile.Open(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return file, false
	}
	if err != nil {
		file.Err = err
		return file, true
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		file.Err = err
		return file, true
	}
	file.Modified = info.ModTime()
	text, err := safefile.Read(path, safefile.MaxLarge)
	if err == nil {
		file.History, err = wal.ParseHistory(t, string(text))
	}
	file.History.Timeline = t
	file.Err, file.Skipped = err, err == nil && file.History.IsPlaceholder()
	return file, true
}

// NewestTimeline returns the newest timeline with a real history file in pg_wal, or 1.
func (d *Dir) NewestTimeline() (newest wal.Timeline, err error) {
	files, err := d.HistoryFiles()
	for _, f := range files {
		if !f.Skipped {
			newest = max(newest, f.History.Timeline)
		}
	}
	return max(newest, 1), err
}
