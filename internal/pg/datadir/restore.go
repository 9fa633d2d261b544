package datadir

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// Restoring reports whether restore_command has written something within the given time. PostgreSQL removes
// RECOVERYXLOG before it requests another file (RestoreArchivedFile in xlogarchive.c), and some programs write into one
// with a longer name first.
func (d *Dir) Restoring(lately time.Duration) (yes bool) {
	_ = d.AsUser(func() error {
		files, err := os.ReadDir(d.Path("pg_wal"))
		yes = slices.ContainsFunc(files, func(file os.DirEntry) bool {
			if !strings.HasPrefix(file.Name(), walfile.RestoredFile) {
				return false
			}
			info, err := file.Info()
			return err == nil && time.Since(info.ModTime()) < lately
		})
		return err
	})
	return yes
}

// CompleteSegments returns the number of segments that have a mark in archive_status. A standby marks each one that it
// has restored or received, whatever archive_mode says (KeepFileRestoredFromArchive in xlogarchive.c). The files in
// pg_wal would not tell, since a restored segment may replace a recycled one.
func (d *Dir) CompleteSegments() (int, error) {
	segments := map[string]bool{}
	err := d.AsUser(func() error {
		marks, err := safefile.ListNames(d.Path(archiveStatus))
		for _, mark := range marks {
			name, _, _ := strings.Cut(mark, ".")
			if _, notSegment := wal.TimelineOfSegment(name); notSegment == nil {
				segments[name] = true
			}
		}
		return err
	})
	return len(segments), err
}

// MissingSegment returns the start of a segment that is only in RECOVERYXLOG, or zero. The server may have removed its
// own file of that segment.
func (d *Dir) MissingSegment(ctx context.Context, c ControlData) (start wal.LSN) {
	_ = d.AsUser(func() error {
		start = d.walDir(d.newestFrom(c.Replayed()), c.Segment).MissingSegment(ctx)
		return nil
	})
	return start
}
