package walfile

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"sort"
	"sync"

	"pgsqlms/internal/pg/wal"
)

// The layout of the WAL, from PostgreSQL's xlog_internal.h and xlogrecord.h; the same from 10 to 19. What differs is in
// format.go. Numbers are in the machine's byte order.
const (
	shortPageHeader = 24
	longPageHeader  = 40 // of a segment's first page

	pageContinues = 0x1 // the page begins with the rest of a record
	pageIsLong    = 0x2

	recordHeader  = 24
	recordManager = 17
	recordCRC     = 20 // where the checksum stands, the last field
	recordAlign   = 8

	managerXLOG = 0
	infoMask    = 0xF0
	infoSwitch  = 0x40 // the rest of the segment is empty
)

// ErrEnd means that no complete record follows: the WAL ends here, or the rest is left over from before the file was
// recycled.
var ErrEnd = errors.New("the write-ahead log ends here")

// recordReader reads the WAL record by record and validates each as the server does: the address in every page header,
// the link to the previous record, and the checksum.
type recordReader struct {
	page    func(wal.LSN) ([]byte, error) // returns the page of PageSize bytes that starts there
	segment uint64                        // bytes of a segment

	at     wal.LSN // where the previous record ended
	before wal.LSN // where it began; zero for not known
	last   record  // the previous record
	format magic   // the highest of the pages that were read
}

// pageHeader is what a page begins with.
type pageHeader struct {
	info uint16
	rest uint32 // bytes left of a record that began on a page before
	size wal.LSN

	overwrote bool // that rest was never written; a crash came in between
}

// header reads and checks the header of the page that begins at start. A page with another address is left over from
// before the file was recycled.
func (r *recordReader) header(start wal.LSN) ([]byte, pageHeader, error) {
	page, err := r.page(start)
	if err != nil {
		return nil, pageHeader{}, err
	}
	h := pageHeader{
		info: binary.NativeEndian.Uint16(page[2:]),
		rest: binary.NativeEndian.Uint32(page[16:]),
		size: shortPageHeader,
	}
	if h.info&pageIsLong != 0 {
		h.size = longPageHeader
	}
	if long := uint64(start)%r.segment == 0; long != (h.info&pageIsLong != 0) ||
		binary.NativeEndian.Uint64(page[8:]) != uint64(start) {
		return nil, pageHeader{}, ErrEnd
	}
	format := magic(binary.NativeEndian.Uint16(page))
	r.format, h.overwrote = max(r.format, format), h.info&format.overwroteFlag() != 0
	return page, h, nil
}

// begin returns where the record after position at starts: at itself, or after the page header if at is a page
// boundary.
func (r *recordReader) begin(at wal.LSN) (wal.LSN, error) {
	if at%PageSize != 0 {
		return at, nil
	}
	_, h, err := r.header(at)
	if err == nil && h.info&pageContinues != 0 {
		err = ErrEnd
	}
	return at + h.size, err
}

// next advances by one record.
func (r *recordReader) next() error {
	begin, err := r.begin(r.at)
	if err != nil {
		return err
	}
	rec, err := r.read(begin)
	switch {
	case err != nil:
		return err
	case rec.overwritten:
		r.at = rec.end
		return nil
	case r.before != 0 && rec.before != r.before, rec.checksum != rec.computed, rec.before >= begin:
		return ErrEnd
	}
	r.before, r.at, r.last = begin, rec.end, rec
	if rec.manager == managerXLOG && rec.info&infoMask == infoSwitch {
		r.at = roundUp(r.at, r.segment)
	}
	return nil
}

// record holds the parts of a WAL record that are checked.
type record struct {
	before             wal.LSN
	info, manager      byte
	checksum, computed uint32
	end                wal.LSN
	overwritten        bool   // only its start was written; the next record starts at end
	body               string // only of a record about a tablespace
}

var castagnoli = sync.OnceValue(func() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) })

// read reads one record, across as many pages as it spans. The checksum covers the body first, then the header.
func (r *recordReader) read(begin wal.LSN) (record, error) {
	page, err := r.page(begin - begin%PageSize)
	if err != nil {
		return record{}, err
	}
	left := binary.NativeEndian.Uint32(page[begin%PageSize:]) // never split, because records are aligned
	if left < recordHeader || uint64(left) > r.segment && r.cutAt(begin, left) != 0 {
		return record{}, ErrEnd
	}
	if page, err = r.page(begin - begin%PageSize); err != nil { // cutAt has read other pages
		return record{}, err
	}
	part := page[begin%PageSize:]
	var head [recordHeader]byte
	var got int
	var crc uint32
	var body string
	end := begin
	for {
		take := min(uint64(left), uint64(len(part)))
		taken := copy(head[got:], part[:take])
		got += taken
		crc = crc32.Update(crc, castagnoli(), part[taken:take])
		if head[recordManager] == managerTablespace && len(body) < maxTablespaceBody {
			body += string(part[taken:take])
		}
		left -= uint32(take)
		end += wal.LSN(take)
		if left == 0 {
			rec := decode(head[:], crc, roundUp(end, recordAlign))
			rec.body = body
			return rec, nil
		}
		var h pageHeader
		if page, h, err = r.header(end); err != nil {
			return record{}, err
		}
		switch {
		case h.overwrote:
			return record{overwritten: true, end: end}, nil
		case h.info&pageContinues == 0 || h.rest != left:
			return record{}, ErrEnd
		}
		part = page[h.size:]
		end += h.size
	}
}

func decode(head []byte, crc uint32, end wal.LSN) record {
	return record{
		before:   wal.LSN(binary.NativeEndian.Uint64(head[8:])),
		info:     head[16],
		manager:  head[recordManager],
		checksum: binary.NativeEndian.Uint32(head[recordCRC:]),
		computed: crc32.Update(crc, castagnoli(), head[:recordCRC]),
		end:      end,
	}
}

func roundUp(at wal.LSN, unit uint64) wal.LSN {
	return wal.LSN((uint64(at) + unit - 1) / unit * unit)
}

// seek moves to the end of the record that ends at end.
func (r *recordReader) seek(end wal.LSN) error {
	err := r.reach(end)
	if err == nil && r.at > end {
		return ErrEnd // this is not the WAL that was replayed
	}
	return err
}

// reach moves to the end of the record that holds the last byte before end, reading from the first record of a segment.
// That gives it the record's start, without which a leftover record could be taken for the next one.
func (r *recordReader) reach(end wal.LSN) error {
	first, err := r.firstBefore(end)
	if start := end - end%wal.LSN(r.segment); errors.Is(err, ErrEnd) && end == start+longPageHeader {
		first, err = start, nil // the REDO location of a base backup, which has no earlier segment
	}
	if err != nil {
		return err
	}
	r.at, r.before = first, 0
	for r.at < end && !r.isBegin(end) {
		if err := r.next(); err != nil {
			return err
		}
	}
	return nil
}

// reachPastDamage is reach, which also succeeds if the records before end cannot be read, and a valid one follows. A
// record that is left over in a recycled file links to one that is more than a segment earlier.
func (r *recordReader) reachPastDamage(end wal.LSN) error {
	err := r.reach(end)
	if !errors.Is(err, ErrEnd) || end%recordAlign != 0 {
		return err
	}
	begin := end
	if end%PageSize == 0 { // a standby's WAL may end there in the middle of a record
		if begin, err = r.firstOf(end, end+wal.LSN(r.segment)); err != nil {
			return err
		}
	}
	rec, err := r.read(begin)
	if err != nil {
		return err
	}
	if rec.overwritten || rec.checksum != rec.computed || uint64(begin-rec.before) > r.segment {
		return ErrEnd
	}
	r.at, r.before = begin, rec.before
	return nil
}

// isBegin reports whether lsn is the start of the next record. The server's replay position is the end of a record, but
// a start before it has replayed anything.
func (r *recordReader) isBegin(lsn wal.LSN) bool {
	if r.at%PageSize != 0 || lsn-r.at > longPageHeader {
		return false
	}
	begin, err := r.begin(r.at)
	return err == nil && begin == lsn
}

// firstBefore returns the first record in the segment that holds the last byte before end, or in an earlier segment if
// none starts there before end.
func (r *recordReader) firstBefore(end wal.LSN) (wal.LSN, error) {
	segment := wal.LSN(r.segment)
	for start, limit := roundUp(end, r.segment), end; start >= segment; limit = start {
		start -= segment
		first, err := r.firstOf(start, limit)
		if err != nil || first < limit {
			return first, err
		}
	}
	return 0, ErrEnd
}

// firstOf returns where the first record of a segment begins, or limit if none begins before it.
func (r *recordReader) firstOf(start, limit wal.LSN) (wal.LSN, error) {
	for page := start; page < limit; page += PageSize {
		_, h, err := r.header(page)
		if err != nil {
			return 0, err
		}
		first := page + h.size
		if h.info&pageContinues != 0 {
			first = roundUp(first+wal.LSN(h.rest), recordAlign)
		}
		if first < page+PageSize {
			return min(first, limit), nil
		}
	}
	return limit, nil
}

// PageSize is XLOG_BLCKSZ, the page size of the WAL in every packaged PostgreSQL.
const PageSize = 8192

// BeforePageHeader maps an LSN right after a page header, where no record can end, to the start of that page. pg_rewind
// leaves such a minimum recovery point if the primary's WAL ends at a page boundary, and the data would appear to be
// ahead of that primary.
func BeforePageHeader(at wal.LSN, segment uint64) wal.LSN {
	page, header := at-at%PageSize, wal.LSN(shortPageHeader)
	if segment != 0 && uint64(page)%segment == 0 {
		header = longPageHeader
	}
	if at == page+header {
		return page
	}
	return at
}

// filled returns how many bytes of the file that begins there belong to the WAL, in whole pages. With archive_timeout
// most files may be all but empty: after a segment switch their pages are zeros (CopyXLogRecordToWAL in xlog.c).
func (r *recordReader) filled(file wal.LSN) uint64 {
	unused := func(page int) bool {
		_, _, err := r.header(file + wal.LSN(page)*PageSize)
		return err != nil
	}
	pages := int(r.segment / PageSize)
	if !unused(pages - 1) {
		return r.segment
	}
	return uint64(sort.Search(pages, unused)) * PageSize
}
