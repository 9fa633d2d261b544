package datadir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// A primary removes no segment that it has not archived. A standby does (XLogArchiveCheckDone in xlogarchive.c), and so
// do pg_rewind and a re-clone. So a former primary keeps those segments where none of them looks:
//
//	main/pg_wal/pgsqlms.unarchived  hard links, made before a start as a standby; they take no time and no disk space
//	main.pgsqlms-unarchived         copies, made before a rejoin replaces pg_wal

const (
	// KeptWALDir is the directory in pg_wal with the links.
	KeptWALDir = "pgsqlms.unarchived"

	// KeptWALSuffix makes the name of the directory with the copies from that of the data directory.
	KeptWALSuffix = ".pgsqlms-unarchived"

	linkedWAL = "pg_wal/" + KeptWALDir
)

// ArchiveEndFile has the position that NoteArchiveEnd was given. It is in pg_wal, so that no base backup has it.
const ArchiveEndFile = "pg_wal/pgsqlms.archived"

// ErrOtherWAL means that a kept file does not hold the WAL that its name says.
var ErrOtherWAL = errors.New("it holds other WAL than its name says")

// ArchiveEnd returns what NoteArchiveEnd has stored; zero if there is nothing that can be understood.
func (d *Dir) ArchiveEnd() (wal.Position, error) {
	text, err := d.ReadFile(ArchiveEndFile, safefile.MaxSmall)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.Position{}, nil
	}
	end, _ := wal.ParsePosition(strings.TrimSpace(string(text)))
	return end, err
}

// NoteArchiveEnd durably stores up to where the archive is known to have the WAL. The zero position removes the note.
func (d *Dir) NoteArchiveEnd(end wal.Position) error {
	return d.AsUser(func() error {
		if end.IsZero() {
			return safefile.RemoveDurably(d.Path(ArchiveEndFile))
		}
		return safefile.Replace(d.Path(ArchiveEndFile), end.String()+"\n", safefile.FileMode(d.cfg.DataDir))
	})
}

// OwedSegments returns the segments in pg_wal that this node had yet to archive as the primary: those that are marked
// as ready, and those of earlier timelines that it has taken over without a mark.
func (d *Dir) OwedSegments() (names []string, err error) {
	var size uint64
	err = d.AsUser(func() error {
		names = slices.DeleteFunc(Unarchived(d.cfg.DataDir), isNoSegment)
		all, _ := safefile.ListNames(d.Path("pg_wal"))
		size = SegmentSize(d.cfg.DataDir, all)
		return nil
	})
	// Without these files, as in damaged data, the marks are all that is known.
	end, _ := d.ArchiveEnd()
	h, _ := d.History(end.Timeline)
	files, _ := d.WALFiles(h)
	for _, f := range files {
		if start, err := wal.ParseSegmentFile(f.Name, size); err == nil && f.Mark == Unmarked && start.LSN >= end.LSN {
			names = append(names, f.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

func isNoSegment(name string) bool { return !WALFile{Name: name}.IsSegment() }

// LinkSegments durably gives segments of pg_wal a second name in KeptWALDir. PostgreSQL must not recycle them from then
// on, or it would write new WAL into them.
func (d *Dir) LinkSegments(names []string) error {
	return d.AsUser(func() error {
		dir := d.Path(linkedWAL)
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return err
		}
		for _, name := range names {
			err := os.Link(d.Path("pg_wal/"+name), filepath.Join(dir, name))
			// A mark may outlast its file.
			if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return errors.Join(safefile.SyncDirectory(dir), safefile.SyncDirectory(d.Path("pg_wal")))
	})
}

// keptDirs returns the directories with kept segments. The one in pg_wal is relative to the data directory. It runs as
// the system user.
func (d *Dir) keptDirs() ([]string, error) {
	dir, err := d.cfg.RealDataDir()
	return []string{linkedWAL, dir + KeptWALSuffix}, err
}

// absolute returns the full path for one that may be relative to the data directory.
func (d *Dir) absolute(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return d.Path(path)
}

// KeptSegments returns the names of the segments in both directories, sorted.
func (d *Dir) KeptSegments() (names []string, err error) {
	err = d.AsUser(func() error {
		dirs, err := d.keptDirs()
		for _, dir := range dirs {
			found, failed := safefile.ListNames(d.absolute(dir))
			if !errors.Is(failed, fs.ErrNotExist) {
				err = errors.Join(err, failed)
			}
			names = append(names, slices.DeleteFunc(found, isNoSegment)...)
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// DiscardSegment removes a kept segment, and a directory that becomes empty. The file in pg_wal itself stays.
func (d *Dir) DiscardSegment(name string) error {
	return d.AsUser(func() error {
		dirs, err := d.keptDirs()
		for _, dir := range dirs {
			dir = d.absolute(dir)
			if failed := os.Remove(filepath.Join(dir, name)); !errors.Is(failed, fs.ErrNotExist) {
				err = errors.Join(err, failed)
			}
			_ = os.RemoveAll(filepath.Join(dir, statusDir))
			_ = os.Remove(dir) // it may have more files, or a parent that belongs to root
		}
		return err
	})
}

// SegmentPath returns where this node has a segment, perhaps relative to the data directory. It prefers a kept file.
// It runs as the system user.
func (d *Dir) SegmentPath(name string) (string, error) {
	dirs, err := d.keptDirs()
	if err != nil {
		return "", err
	}
	for _, dir := range append(dirs, "pg_wal") {
		if _, err = os.Lstat(d.absolute(filepath.Join(dir, name))); !errors.Is(err, fs.ErrNotExist) {
			return filepath.Join(dir, name), err
		}
	}
	return "", err
}

// ArchiveSegment runs archive_command for a segment that is kept, or in pg_wal, whatever the instance's role. It
// returns ErrOtherWAL for a file that PostgreSQL has recycled, or that is left from another cluster. It withholds the
// files beside it that are not of the cluster's history h.
func (d *Dir) ArchiveSegment(ctx context.Context, name string, h wal.History) (taken bool, err error) {
	line, err := d.archiveCommand(ctx)
	if err != nil {
		return false, err
	}
	control, err := d.Control(ctx)
	if err != nil {
		return false, err
	}
	var path string
	if err := d.AsUser(func() error {
		if path, err = d.offerSegment(name, control); err != nil {
			return err
		}
		return ClusterWAL{History: h, Segment: control.Segment}.withhold(filepath.Dir(d.markBeside(path)))
	}); err != nil {
		return false, err
	}
	if taken, err = d.archiveFile(ctx, line, path); !taken {
		return false, err
	}
	return true, d.AsUser(func() error { return markFile(d.markBeside(path), ArchiveDone) })
}

// offerSegment puts a segment where archive_command expects one, and returns its path. It runs as the system user.
//
// PostgreSQL gives the command a path in the data directory, of a file that is marked as ready. pgBackRest's
// asynchronous mode takes no other.
func (d *Dir) offerSegment(name string, control ControlData) (path string, err error) {
	if path, err = d.SegmentPath(name); err != nil {
		return "", err
	}
	data, err := readSegment(d.absolute(path), control)
	if err != nil {
		return "", err
	}
	isOutside := filepath.IsAbs(path)
	if isOutside {
		path = filepath.Join(linkedWAL, name)
	}
	if err = os.MkdirAll(filepath.Dir(d.markBeside(path)), 0o750); err == nil && isOutside {
		err = safefile.Replace(d.Path(path), string(data), safefile.FileMode(d.cfg.DataDir))
	}
	if err != nil { // as on a full disk, where the file in pg_wal needs no space
		path = filepath.Join("pg_wal", name)
		if _, unusable := readSegment(d.Path(path), control); unusable != nil {
			return "", err
		}
	}
	return path, markFile(d.markBeside(path), ArchiveReady)
}

// markBeside returns the path of a file's mark, without its suffix.
func (d *Dir) markBeside(path string) string {
	return d.Path(filepath.Join(filepath.Dir(path), statusDir, filepath.Base(path)))
}

// readSegment reads a segment file, and compares its header with its name, and with the instance's system identifier.
func readSegment(path string, control ControlData) ([]byte, error) {
	start, err := wal.ParseSegmentFile(filepath.Base(path), control.Segment)
	if err != nil {
		return nil, errors.Join(ErrOtherWAL, err)
	}
	data, err := safefile.Read(path, int64(min(control.Segment, wal.MaxSegmentSize)))
	if err != nil {
		return nil, err
	}
	c, err := walfile.ReadSegment(data)
	switch {
	case errors.Is(err, walfile.ErrNewerVersion):
		return nil, err
	case err != nil, c.Start != start.LSN, strconv.FormatUint(c.System, 10) != control.SystemIdentifier:
		return nil, ErrOtherWAL
	}
	return data, nil
}
