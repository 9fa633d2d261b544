package walfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/wal"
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

// RestoredSegment returns the LSN at which the segment in RestoredFile begins, or zero if no whole segment is there.
func (d Dir) RestoredSegment() wal.LSN { return restoredSegment(d.Path, d.Segment) }

func restoredSegment(dir string, size uint64) wal.LSN {
	restored, err := readWritten(filepath.Join(dir, RestoredFile))
	if err != nil || restored.Size != size {
		return 0
	}
	return restored.Start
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
	for began := time.Now(); segment.LSN != 0 && restoredSegment(f.dir, f.segment) == segment.LSN; {
		if f.ctx.Err() != nil || time.Since(began) >= renameWait {
			return nil, errBeingRestored
		}
		time.Sleep(renamePoll)
	}
	return safefile.Open(path, os.O_RDONLY, 0) // the server may have renamed the copy since the first attempt
}
