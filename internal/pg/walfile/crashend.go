package walfile

import (
	"cmp"
	"encoding/binary"
	"errors"

	"pgsqlms/internal/pg/wal"
)

// CrashEnd is where the crash recovery of a primary would end.
type CrashEnd struct {
	End  wal.Position // of the last whole record
	Torn TornRecord   // what follows it; zero for nothing
}

// TornRecord is the beginning of a record whose end is missing. A primary flushes and sends its WAL up to the end of a
// page, also in the middle of a record.
type TornRecord struct {
	Begin  wal.LSN
	Length uint32  // by its header, which no checksum confirms
	Reach  wal.LSN // the end of the last page that it fills, and after which it goes on
}

// replayEnd reads from redo to the end of the WAL.
func replayEnd(r *recordReader, redo wal.LSN) (CrashEnd, error) {
	r.at = redo
	_, _, err := r.header(redo - redo%wal.LSN(r.segment)) // the server checks the first page of each file that it opens
	if err == nil {
		_, _, err = r.header(redo - redo%PageSize)
	}
	for err == nil {
		err = r.next()
	}
	if err = cmp.Or(r.format.check(), err); !errors.Is(err, ErrEnd) {
		return CrashEnd{}, err
	}
	return CrashEnd{End: wal.Position{LSN: r.at}, Torn: r.torn()}, nil
}

// torn returns the incomplete record after the last complete one, following it for as long as the page headers agree
// with its length.
func (r *recordReader) torn() (t TornRecord) {
	begin, err := r.begin(r.at)
	if err != nil {
		return t
	}
	page, _, err := r.header(begin - begin%PageSize)
	if err != nil {
		return t
	}
	length := binary.NativeEndian.Uint32(page[begin%PageSize:])
	for at, left := begin, length; ; {
		room := PageSize - at%PageSize
		if wal.LSN(left) <= room {
			return t
		}
		at, left = at+room, left-uint32(room)
		t = TornRecord{Begin: begin, Length: length, Reach: at}
		_, h, err := r.header(at)
		if err != nil || h.info&pageContinues == 0 || h.rest != left {
			return t
		}
		at += h.size
	}
}

// validPages ends the WAL at a page whose header the server would refuse (XLogReaderValidatePageHeader in
// xlogreader.c), for a reason that recordReader does not check. No checksum covers these headers. The pages are read in
// their order.
type validPages struct {
	read    func(wal.LSN) ([]byte, error)
	system  uint64
	segment uint64
	history wal.History

	format   magic        // of the first page: each major version has its own
	last     wal.LSN      // the furthest page so far,
	timeline wal.Timeline // and its timeline
}

func (v *validPages) page(start wal.LSN) ([]byte, error) {
	page, err := v.read(start)
	if err != nil {
		return nil, err
	}
	order := binary.NativeEndian
	format, info, timeline := magic(order.Uint16(page)), order.Uint16(page[2:]), wal.Timeline(order.Uint32(page[4:]))
	if v.last == 0 {
		v.format = format
	}
	switch {
	case format != v.format, info&^format.allFlags() != 0,
		timeline != v.history.Timeline && !v.history.IsAncestor(timeline),
		start > v.last && timeline < v.timeline,
		info&pageIsLong != 0 && (order.Uint64(page[24:]) != v.system || uint64(order.Uint32(page[32:])) != v.segment ||
			order.Uint32(page[36:]) != PageSize):
		return nil, ErrEnd
	case start > v.last:
		v.last, v.timeline = start, timeline
	}
	return page, nil
}
