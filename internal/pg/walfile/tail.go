package walfile

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/wal"
)

// FlushTail flushes the WAL of a crashed primary, and returns the end of its last complete record. known is the end of
// any record that the primary has flushed.
//
// A primary flushes each segment before it writes to the next one (XLogWrite in xlog.c). So a crash can tear only the
// last segment, and the records are read from the segment before it, however much WAL there is.
func (d Dir) FlushTail(ctx context.Context, known wal.LSN) (wal.LSN, error) {
	segment := wal.LSN(d.Segment)
	last, _, err := d.LastFile(ctx, known-known%segment)
	if err != nil {
		return 0, err
	}
	files := d.files(ctx)
	defer files.close()
	found, err := files.endFrom((*recordReader).seekBefore, max(known, last.LSN-segment))
	if !errors.Is(err, ErrEnd) {
		return 0, err
	}
	end := BeforePageHeader(found.LSN, d.Segment)
	if err := files.open(roundUp(end, d.Segment) - segment); err != nil {
		return 0, err
	}
	return end, files.file.Sync()
}

// seekBefore moves to a record that begins before at. Unlike reach, it needs no complete record at that LSN.
func (r *recordReader) seekBefore(at wal.LSN) (err error) {
	r.at, err = r.firstBefore(at)
	return err
}
