package walfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/wal"
)

// RestoredFile is the file in pg_wal into which restore_command writes a segment.
const RestoredFile = "RECOVERYXLOG"

// errBeingRestored means that a segment has no file, because the server is replacing it with the archive's copy.
var errBeingRestored = errors.New("a WAL segment is being restored from the archive")

// openSegment opens the file of a timeline's segment.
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
	restored, err := readWritten(filepath.Join(f.dir, RestoredFile))
	if err == nil && restored.Start == segment.LSN && restored.Size == f.segment {
		return nil, errBeingRestored
	}
	return safefile.Open(path, os.O_RDONLY, 0) // the server may have renamed the copy meanwhile
}
