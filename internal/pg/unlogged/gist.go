package unlogged

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"pgsqlms/internal/pg/safefile"
)

// A GiST index detects a concurrent split by comparing the LSN of a parent page with the NSN of its child. An unlogged
// one takes both from a counter, which a recovery sets back to its start (unloggedLSN in xlog.c). With the old, higher
// numbers in the pages, a search would return rows twice and an insert would loop forever. So each page gets the
// numbers of a newly built index.

const (
	builtLSN = 1 // GistBuildLSN in gist.h

	gistSpecialSize = 16 // GISTPageOpaqueData at the end of a page: the NSN first, and gistPageID last
	gistPageID      = 0xFF81

	pagesPerRead = 128
)

// resetGiST does that to the kept GiST indexes. The init fork shows the kind of a relation, and the size of a page.
//
// It sets two fields of each page. A REINDEX instead would come after the first clients.
func (d database) resetGiST(ctx context.Context) error {
	for _, name := range d.files {
		if !isNumber(name) {
			continue
		}
		first, err := firstPage(filepath.Join(d.dir, name+initFork))
		if err == nil && isGiST(first) {
			err = resetIndex(ctx, filepath.Join(d.dir, keptDir, name), len(first))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// firstPage returns the first page of a file; nil if the file is empty, as the init fork of a table is.
func firstPage(path string) (page, error) {
	f, err := safefile.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	start, err := io.ReadAll(io.LimitReader(f, maxPageSize))
	if err != nil || len(start) < pageHeaderSize || page(start).size() > len(start) {
		return nil, err
	}
	return start[:page(start).size()], nil
}

func isGiST(p page) bool {
	return len(p) > pageHeaderSize && p.special() == len(p)-gistSpecialSize &&
		binary.NativeEndian.Uint16(p[len(p)-2:]) == gistPageID
}

// resetIndex resets the pages in all segments of an index.
func resetIndex(ctx context.Context, path string, pageSize int) error {
	block := uint32(0)
	for segment := 0; ; segment++ {
		name := path
		if segment > 0 {
			name += "." + strconv.Itoa(segment)
		}
		f, err := safefile.Open(name, os.O_RDWR, 0)
		if err != nil {
			return unlessMissing(err)
		}
		if block, err = resetSegment(ctx, f, pageSize, block); err == nil {
			err = f.Sync()
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
}

// resetSegment resets the pages of a file that begins with the given block, and returns the block after its end.
func resetSegment(ctx context.Context, f *os.File, pageSize int, block uint32) (next uint32, err error) {
	buffer := make([]byte, pagesPerRead*pageSize)
	for at := int64(0); ; at += int64(len(buffer)) {
		if err := context.Cause(ctx); err != nil {
			return block, err
		}
		n, err := f.ReadAt(buffer, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return block, err
		}
		if n%pageSize != 0 {
			return block, fmt.Errorf("%s ends within a page", f.Name())
		}
		for p := range slices.Chunk(buffer[:n], pageSize) {
			resetPage(p, block)
			block++
		}
		if _, err := f.WriteAt(buffer[:n], at); err != nil || n < len(buffer) {
			return block, err
		}
	}
}

// resetPage resets one page, unless it was never used. Only a right checksum is renewed, so that damage is still
// noticed.
func resetPage(p page, block uint32) {
	if !isGiST(p) {
		return
	}
	intact := p.storedChecksum() == p.checksum(block)
	putLSN(p, builtLSN)
	putLSN(p[p.special():], 0)
	if intact {
		p.setChecksum(p.checksum(block))
	}
}
