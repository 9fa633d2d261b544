package walfile

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// RestoredFile is the file in pg_wal into which restore_command writes a segment.
const RestoredFile = "RECOVERYXLOG"

const (
	// renameWait is the time that the server gets to flush and rename a restored segment.
	renameWait = 2 * time.Second
	renamePoll = 5 * time.Millisecond
)

// errBeingRestored means that a segment has no file, and that the archive's copy still has its temporary name. The
// server may have removed its own file of that segment, so it is not known where the WAL ends.
var errBeingRestored = errors.New("a WAL segment is being restored from the archive")

// MissingSegment returns the start of the whole segment in RestoredFile, if that segment has no file under its own
// name. Otherwise it returns zero.
func (d Dir) MissingSegment(ctx context.Context) wal.LSN {
	files := d.filesAsTheyAre(ctx)
	defer files.close()
	if start := files.restored(); start != 0 && errors.Is(files.open(start), errBeingRestored) {
		return start
	}
	return 0
}

// restored returns the start of the segment in RestoredFile, or zero if no whole segment is there.
func (f *segmentFiles) restored() wal.LSN {
	copied, err := readWritten(filepath.Join(f.dir, RestoredFile))
	if err != nil || copied.Size != f.segment {
		return 0
	}
	return copied.Start
}

// openSegment opens the file of a timeline's segment, and waits for it if the segment is being restored.
//
// A standby prefers the archive's copy of a segment to its own file. It removes its own file, flushes the copy, and
// only then renames the copy (KeepFileRestoredFromArchive in xlogarchive.c). The WAL does not end at that gap.
// Example: n3 has confirmed commits in segment 20, and replays after a power loss. If n3 voted for the end of segment
// 18 while segment 19 is replaced, n2 could win without those commits.
func (f *segmentFiles) openSegment(segment wal.Position) (*os.File, error) {
	path := filepath.Join(f.dir, segment.SegmentFile(f.segment))
	file, err := safefile.Open(path, os.O_RDONLY, 0)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	for began := time.Now(); segment.LSN != 0 && f.restored() == segment.LSN; {
		if f.ctx.Err() != nil || time.Since(began) >= f.renameWait {
			return nil, cmp.Or(f.ctx.Err(), errBeingRestored)
		}
		time.Sleep(renamePoll)
	}
	return safefile.Open(path, os.O_RDONLY, 0) // the server may have renamed the copy since the first attempt
}
