package walfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/pg/wal"
)

// Content is what a single segment file holds.
type Content struct {
	Start  wal.LSN // by its first page; zero if nothing was written yet
	System uint64  // the system identifier, likewise

	End      wal.LSN // of the last record that begins and ends in it; zero if there is none
	Complete bool    // the WAL goes on in the next segment: this one is full, or was switched
}

var errNextSegment = errors.New("the record goes on in the next segment")

// ReadSegment reads the content of a segment file, which may be a partial one that is filled up with zeros. For a
// version that is not known it returns ErrNewerVersion.
func ReadSegment(data []byte) (c Content, err error) {
	if len(data) < PageSize {
		return c, fmt.Errorf("found %d bytes, expected a whole segment", len(data))
	}
	if !slices.ContainsFunc(data[:PageSize], func(b byte) bool { return b != 0 }) {
		return c, nil
	}
	order := binary.NativeEndian
	if err := magic(order.Uint16(data)).check(); err != nil {
		return c, err
	}
	c.Start, c.System = wal.LSN(order.Uint64(data[8:])), order.Uint64(data[24:])
	size := uint64(order.Uint32(data[32:]))
	if size != uint64(len(data)) || size%PageSize != 0 || uint64(c.Start)%size != 0 {
		return Content{},
			fmt.Errorf("found %d bytes and a header that says %d, expected a whole segment", len(data), size)
	}
	limit := c.Start + wal.LSN(size)
	r := &recordReader{segment: size, page: func(start wal.LSN) ([]byte, error) {
		if start >= limit {
			return nil, errNextSegment
		}
		return data[start-c.Start:][:PageSize], nil
	}}
	for r.at, err = r.firstOf(c.Start, limit); err == nil; {
		if err = r.next(); err == nil && r.before != 0 {
			c.End = r.at
		}
	}
	c.Complete = errors.Is(err, errNextSegment)
	return c, nil
}
