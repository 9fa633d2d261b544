package walfile

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/pg/wal"
)

// The records of transactions, from PostgreSQL's rmgrlist.h and xact.h.
const (
	managerXact = 1
	xactMask    = 0x70

	xactCommit         = 0x00
	xactPrepare        = 0x10 // a client relies on it as on a commit
	xactCommitPrepared = 0x30
)

// HasCommit reports whether a transaction is committed or prepared after the record that ends at from. It fails if it
// finds none, and the WAL cannot be read up to end.
func (d Dir) HasCommit(ctx context.Context, from, end wal.LSN) (bool, error) {
	if err := CheckMajor(d.Major); err != nil {
		return false, err
	}
	files := d.files(ctx)
	defer files.close()
	r := &recordReader{page: files.page, segment: d.Segment}
	if err := r.reach(from); err != nil {
		return false, err
	}
	for {
		switch err := r.next(); {
		case errors.Is(err, ErrEnd) && r.at >= end:
			return false, r.format.check()
		case err != nil:
			return false, err
		case r.last.manager == managerXact &&
			slices.Contains([]byte{xactCommit, xactPrepare, xactCommitPrepared}, r.last.info&xactMask):
			return true, nil
		}
	}
}
