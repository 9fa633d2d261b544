// Package walfile reads the segment files in pg_wal, record by record, to find where the WAL ends. It needs no server.
//
// It uses the credentials of the calling thread: call it within runner.AsUser.
package walfile

import (
	"cmp"
	"context"
	"errors"

	"pgsqlms/internal/pg/wal"
)

// Dir is a pg_wal directory, read along one timeline history. For WAL of a version that is not known, no method finds
// an end: each returns ErrNewerVersion or another error.
type Dir struct {
	Path    string
	Segment uint64 // size of a segment in bytes
	History wal.History
	Major   int // of the data; if it is zero, only the pages tell the version
}

func (d Dir) files(ctx context.Context) *segmentFiles {
	files := d.filesAsTheyAre(ctx)
	files.renameWait = renameWait
	return files
}

// filesAsTheyAre is files for a reader that does not wait for a segment which is being restored.
func (d Dir) filesAsTheyAre(ctx context.Context) *segmentFiles {
	return &segmentFiles{ctx: ctx, dir: d.Path, segment: d.Segment, history: d.History, major: d.Major}
}

// End reads on from the record that ends at from, and returns the end of the last complete record. The error says why
// reading stopped, and is ErrEnd at the end of the WAL.
func (d Dir) End(ctx context.Context, from wal.LSN) (wal.Position, error) {
	files := d.files(ctx)
	defer files.close()
	return files.end(from)
}

// EndAfter is End for a position in another server's WAL. If the two have diverged before it, it may be in the middle
// of a record. Damage before it does not hide the records that follow.
func (d Dir) EndAfter(ctx context.Context, from wal.LSN) (wal.Position, error) {
	files := d.files(ctx)
	defer files.close()
	return files.endFrom((*recordReader).reachPastDamage, from)
}

// CrashEnd returns where a crash recovery that starts at redo would end. system is the system identifier that the page
// headers must have. The timeline of the result is not set.
func (d Dir) CrashEnd(ctx context.Context, system uint64, redo wal.LSN) (CrashEnd, error) {
	if err := CheckMajor(d.Major); err != nil {
		return CrashEnd{}, err
	}
	files := d.files(ctx)
	defer files.close()
	pages := &validPages{read: files.page, system: system, segment: d.Segment, history: d.History}
	return replayEnd(&recordReader{page: pages.page, segment: d.Segment}, redo)
}

// LastFile returns the end of the last segment of the WAL, and how many bytes of WAL there are from the segment that
// begins at start. The first page of each file holds its address; a file recycled for later use holds another address.
func (d Dir) LastFile(ctx context.Context, start wal.LSN) (end wal.Position, bytes uint64, err error) {
	files := d.filesAsTheyAre(ctx)
	defer files.close()
	r := &recordReader{page: files.page, segment: d.Segment}
	end = wal.Position{Timeline: d.History.Timeline, LSN: start}
	for {
		next := end.LSN + wal.LSN(d.Segment)
		switch _, _, err := r.header(end.LSN); {
		case err == nil:
			bytes += r.filled(end.LSN)
			end = wal.Position{Timeline: files.timeline, LSN: next}
		case errors.Is(err, errBeingRestored): // It counts as full. At a fork, its timeline may be too new.
			bytes += d.Segment
			end = wal.Position{Timeline: d.History.At(next), LSN: next}
		case errors.Is(err, ErrEnd):
			return end, bytes, cmp.Or(CheckMajor(d.Major), r.format.check())
		default:
			return end, bytes, err
		}
	}
}
