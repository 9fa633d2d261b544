package walfile

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// Written is a segment file into which WAL was written under its name.
type Written struct {
	Name  string
	Start wal.LSN
	Size  uint64

	// Begun is the timeline in its first page. That is an earlier one than the name's in the segment of a fork. It is
	// so, too, if a promotion has recycled a segment beyond the fork under the same number (RemoveNonParentXlogFiles in
	// xlog.c).
	Begun wal.Timeline
}

// End returns the LSN after the segment's last byte.
func (w Written) End() wal.LSN { return w.Start + wal.LSN(w.Size) }

// ListWritten returns the segments of all timelines in a pg_wal directory, without the files that are only prepared for
// later use. The first page of those has no address, or that of their earlier name.
func ListWritten(ctx context.Context, dir string) (found []Written, err error) {
	names, err := safefile.ListNames(dir)
	slices.Sort(names)
	for _, name := range names {
		segment := strings.TrimSuffix(name, ".partial")
		timeline, notSegment := wal.TimelineOfSegment(segment)
		if notSegment != nil {
			continue
		}
		one, err := readWritten(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) { // removed meanwhile, or empty
			continue
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return found, err
		}
		if (wal.Position{Timeline: timeline, LSN: one.Start}).SegmentFile(one.Size) == segment {
			found = append(found, one)
		}
	}
	return found, err
}

// readWritten returns the address in a file's first page, and the file's size.
func readWritten(path string) (Written, error) {
	file, err := safefile.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return Written{}, err
	}
	defer file.Close()
	var header [longPageHeader]byte
	if _, err := file.ReadAt(header[:], 0); err != nil {
		return Written{}, err
	}
	size, err := file.Seek(0, io.SeekEnd)
	return Written{
		Name: filepath.Base(path), Start: wal.LSN(binary.NativeEndian.Uint64(header[8:])), Size: uint64(max(size, 0)),
		Begun: wal.Timeline(binary.NativeEndian.Uint32(header[4:])),
	}, err
}
