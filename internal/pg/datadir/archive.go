package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// PostgreSQL records what has been archived in the names of empty files in pg_wal/archive_status. A standby with
// archive_mode=on marks everything it receives as done and leaves the archiving to the primary. If the primary fails
// first, nobody archives it.

// ArchiveMark is the suffix of a WAL file's entry in archive_status.
type ArchiveMark string

// The marks. A primary keeps an unmarked file: when the file is due for removal, PostgreSQL marks it ready
// (XLogArchiveCheckDone in xlogarchive.c).
const (
	Unmarked     ArchiveMark = ""
	ArchiveReady ArchiveMark = ".ready" // waits for the archiver
	ArchiveDone  ArchiveMark = ".done"

	// ArchiveConfirmed is the agent's own mark, for the history file of a skipped timeline: this node has seen that the
	// archive has it. ArchiveDone cannot say that, because a standby gives it to every history file that it receives.
	// PostgreSQL ignores this mark.
	ArchiveConfirmed ArchiveMark = ".pgsqlms"
)

const (
	statusDir     = "archive_status"
	archiveStatus = "pg_wal/" + statusDir
)

// WALFile is a file in pg_wal that belongs in the archive.
type WALFile struct {
	Name string
	Mark ArchiveMark
}

// Timeline returns the file's timeline.
func (f WALFile) Timeline() wal.Timeline { return timelineOfFile(f.Name) }

// timelineOfFile parses the timeline with which all file names in pg_wal begin. It returns zero for any other name.
func timelineOfFile(name string) wal.Timeline {
	t, _ := wal.TimelineOfSegment(name[:min(8, len(name))] + strings.Repeat("0", 16))
	return t
}

// IsSegment reports whether the file is a complete segment. A standby has only those, and history files.
func (f WALFile) IsSegment() bool {
	_, err := wal.TimelineOfSegment(f.Name)
	return err == nil
}

// IsHistory reports whether the file is a timeline history file.
func (f WALFile) IsHistory() bool { return strings.HasSuffix(f.Name, ".history") }

// WALFiles returns the files in pg_wal that belong to history h, sorted by name: complete segments, history files, and
// any other file that has a mark.
func (d *Dir) WALFiles(h wal.History) (files []WALFile, err error) {
	err = d.AsUser(func() error {
		marks, err := safefile.ListNames(d.Path(archiveStatus))
		if err != nil {
			return err
		}
		marked := map[string]ArchiveMark{}
		for _, mark := range []ArchiveMark{ArchiveDone, ArchiveReady} { // with both, the archiver takes it
			for _, name := range marks {
				if file, found := strings.CutSuffix(name, string(mark)); found {
					marked[file] = mark
				}
			}
		}
		names, err := safefile.ListNames(d.Path("pg_wal"))
		if err != nil {
			return err
		}
		for _, name := range names {
			if d.belongsInArchive(h, name, marked[name]) {
				files = append(files, WALFile{name, marked[name]})
			}
		}
		return nil
	})
	slices.SortFunc(files, func(a, b WALFile) int { return strings.Compare(a.Name, b.Name) })
	return files, err
}

// belongsInArchive reports whether a file of history h should be archived. A standby also marks as done the segment in
// which it left a timeline, although that segment is incomplete. It runs as the system user.
func (d *Dir) belongsInArchive(h wal.History, name string, mark ArchiveMark) bool {
	t := timelineOfFile(name)
	end, left := h.SwitchPoint(t)
	if t == 0 || t != h.Timeline && !left {
		return false
	}
	if _, isSegment := wal.TimelineOfSegment(name); isSegment != nil || !left {
		return mark != Unmarked || left && strings.HasSuffix(name, ".history")
	}
	info, err := os.Lstat(d.Path(filepath.Join("pg_wal", name)))
	return err == nil && info.Mode().IsRegular() && name[8:] < wal.SegmentSuffix(end, uint64(max(info.Size(), 0)))
}

// MarkWALFile sets a file's mark in archive_status, or removes it.
func (d *Dir) MarkWALFile(name string, mark ArchiveMark) error {
	return d.MarkWALFiles([]string{name}, mark)
}

// MarkWALFiles sets or removes the marks of several files.
func (d *Dir) MarkWALFiles(names []string, mark ArchiveMark) error {
	return d.AsUser(func() error {
		for _, name := range names {
			if err := markFile(d.Path(filepath.Join(archiveStatus, name)), mark); err != nil {
				return err
			}
		}
		return nil
	})
}

// MarkUnarchivedReady marks as ready those of the files that are not marked as done.
func (d *Dir) MarkUnarchivedReady(names []string) error {
	return d.AsUser(func() error {
		for _, name := range names {
			path := d.Path(filepath.Join(archiveStatus, name))
			if _, err := os.Lstat(path + string(ArchiveDone)); err == nil {
				continue
			}
			if err := markFile(path, ArchiveReady); err != nil {
				return err
			}
		}
		return nil
	})
}

// markFile creates the given mark and removes the others. It runs as the system user.
func markFile(path string, mark ArchiveMark) error {
	if mark != Unmarked {
		f, err := safefile.Open(path+string(mark), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		if mark == ArchiveConfirmed { // a rejoin takes an unknown file that is empty for a possible socket
			_, err = f.WriteString("pgsqlms has seen that the archive has this history file\n")
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	for _, other := range []ArchiveMark{ArchiveReady, ArchiveDone} {
		if other == mark {
			continue
		}
		if err := os.Remove(path + string(other)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// HasMark reports whether a file has a mark.
func (d *Dir) HasMark(name string, mark ArchiveMark) (bool, error) {
	return d.FileExists(filepath.Join(archiveStatus, name+string(mark)))
}
