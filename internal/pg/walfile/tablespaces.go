package walfile

import (
	"context"
	"errors"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// The record of CREATE TABLESPACE, from PostgreSQL's rmgrlist.h and tablespace.h.
const (
	managerTablespace = 5
	tablespaceCreate  = 0x00
	oidSize           = 4

	// maxTablespaceBody is more than such a record has, since its path is shorter than MAXPGPATH.
	maxTablespaceBody = 2048
)

// The IDs of the headers in the body of a record without blocks (xlogrecord.h).
const (
	idTopLevelXID = 252
	idOrigin      = 253
	idDataLong    = 254
	idDataShort   = 255
)

// NewTablespaces returns the directories of the tablespaces that a replay from redo would create. With an error, it
// returns those that it has found.
func (d Dir) NewTablespaces(ctx context.Context, redo wal.LSN) (dirs []string, err error) {
	if err := CheckMajor(d.Major); err != nil {
		return nil, err
	}
	files := d.files(ctx)
	defer files.close()
	r := &recordReader{page: files.page, segment: d.Segment, at: redo}
	for err = r.next(); err == nil; err = r.next() {
		if data := mainData(r.last.body); r.last.info&infoMask == tablespaceCreate && len(data) > oidSize {
			// a tablespace within the data directory has no path
			if dir, _, _ := strings.Cut(data[oidSize:], "\x00"); dir != "" {
				dirs = append(dirs, dir)
			}
		}
	}
	if errors.Is(err, ErrEnd) {
		err = r.format.check()
	}
	return dirs, err
}

// mainData returns what follows the headers in the body of a record without blocks (DecodeXLogRecord in xlogreader.c).
func mainData(body string) string {
	after := func(size int) string { return body[min(1+size, len(body)):] }
	for body != "" {
		switch body[0] {
		case idOrigin:
			body = after(2)
		case idTopLevelXID:
			body = after(4)
		case idDataShort:
			return after(1)
		case idDataLong:
			return after(4)
		default:
			return ""
		}
	}
	return ""
}
