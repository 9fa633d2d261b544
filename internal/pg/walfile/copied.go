package walfile

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// copiedFile is the name of the note in pg_wal. PostgreSQL ignores it, and pg_basebackup leaves it out.
const copiedFile = "pgsqlms.copied"

// Copied is the note that WAL was put into the files of a running standby, which does not know of it until it has
// replayed it. The note only makes the files be read, so one that is out of date does no harm.
type Copied struct {
	Postmaster int          `json:"postmaster"` // the process ID; the next server reads all files by itself
	From       wal.LSN      `json:"from"`       // where the WAL ended before anything was added for that postmaster
	Until      wal.LSN      `json:"until"`      // nothing was written beyond it
	Flushed    wal.Position `json:"flushed"`    // all before it is on the disk
}

// ReadCopied returns the note in a pg_wal directory. It is zero if there is none.
func ReadCopied(dir string) (c Copied, err error) {
	text, err := safefile.Read(filepath.Join(dir, copiedFile), safefile.MaxSmall)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	return c, err
}

// Write replaces the note in a pg_wal directory.
func (c Copied) Write(dir string) error {
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, copiedFile)
	return safefile.ReplaceIf(path, path+".new", string(text), 0o640, func() error { return nil })
}

// CopiedEnd is End for WAL that has the note c. end includes a last record of which only the beginning was copied, as
// the receive position of the standby that had it does. whole is the end of the last complete record.
func (d Dir) CopiedEnd(ctx context.Context, from wal.LSN, c Copied) (end wal.Position, whole wal.LSN, err error) {
	files := d.files(ctx)
	defer files.close()
	end, err = files.end(from)
	whole = end.LSN
	if errors.Is(err, ErrEnd) && end.Timeline == c.Flushed.Timeline {
		r := &recordReader{page: files.page, segment: d.Segment, at: whole}
		// beyond Flushed, a recycled file may look like a long record
		end.LSN = max(whole, min(c.Flushed.LSN, r.torn().Reach))
	}
	return end, whole, err
}
