package walfile

import (
	"cmp"
	"context"

	"pgsqlms/internal/pg/wal"
)

// RecordEnd returns the end of the one record that starts at begin.
func (d Dir) RecordEnd(ctx context.Context, begin wal.LSN) (wal.LSN, error) {
	files := d.files(ctx)
	defer files.close()
	r := &recordReader{page: files.page, segment: d.Segment, at: begin}
	err := r.next()
	return r.at, cmp.Or(CheckMajor(d.Major), r.format.check(), err)
}
