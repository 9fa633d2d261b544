package walfile

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/pg/wal"
)

// ErrNoBeginning means that the files lack the WAL from which they were to be read.
var ErrNoBeginning = errors.New("the WAL that was replayed is not there")

// segmentFiles reads WAL pages from the files in pg_wal along one history. Like the server, it takes each segment from
// the newest timeline that has it, and never returns to an older timeline while moving forward.
type segmentFiles struct {
	ctx     context.Context // of one reading
	dir     string
	segment uint64
	history wal.History
	major   int

	renameWait time.Duration // for a segment that is being restored

	file     *os.File
	start    wal.LSN // of the segment opened last
	timeline wal.Timeline

	buffer [PageSize]byte
	loaded wal.LSN // the page in the buffer; zero for none
}

// end returns the end of the last complete record after replayed, with its timeline. The error says why reading
// stopped, and is ErrEnd at the end of the WAL. If replayed itself cannot be found, the error is ErrNoBeginning.
func (f *segmentFiles) end(replayed wal.LSN) (wal.Position, error) {
	return f.endFrom((*recordReader).seek, replayed)
}

// endFrom is end with the given way to find the first record.
func (f *segmentFiles) endFrom(find func(*recordReader, wal.LSN) error, from wal.LSN) (wal.Position, error) {
	return f.endBy(&recordReader{page: f.page, segment: f.segment}, find, from)
}

// endBy is endFrom with the given reader, which stays at the end.
func (f *segmentFiles) endBy(
	r *recordReader, find func(*recordReader, wal.LSN) error, from wal.LSN,
) (wal.Position, error) {
	err := find(r, from)
	if errors.Is(err, ErrEnd) {
		err = ErrNoBeginning
	}
	if err != nil {
		return wal.Position{}, cmp.Or(CheckMajor(f.major), r.format.check(), err)
	}
	for err == nil {
		err = r.next()
	}
	return wal.Position{Timeline: min(f.history.At(r.at), f.timeline), LSN: r.at},
		cmp.Or(CheckMajor(f.major), r.format.check(), err)
}

func (f *segmentFiles) page(start wal.LSN) ([]byte, error) {
	if start == f.loaded && f.loaded != 0 {
		return f.buffer[:], nil
	}
	if err := f.ctx.Err(); err != nil {
		return nil, err
	}
	within := start % wal.LSN(f.segment)
	if f.file == nil || f.start != start-within {
		if err := f.open(start - within); err != nil {
			return nil, err
		}
	}
	f.loaded = 0
	_, err := f.file.ReadAt(f.buffer[:], int64(within))
	if errors.Is(err, io.EOF) { // a file cut short
		return nil, ErrEnd
	}
	if err != nil {
		return nil, err
	}
	f.loaded = start
	return f.buffer[:], nil
}

func (f *segmentFiles) open(start wal.LSN) error {
	f.close()
	oldest := f.timeline
	if start < f.start { // going back
		oldest = 0
	}
	for _, t := range f.timelinesOf(start) {
		if t < oldest {
			break
		}
		file, err := f.openSegment(wal.Position{Timeline: t, LSN: start})
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		f.file, f.start, f.timeline = file, start, t
		return nil
	}
	return ErrEnd
}

// timelinesOf returns the timelines that may have the segment at start, newest first.
func (f *segmentFiles) timelinesOf(start wal.LSN) []wal.Timeline {
	end := start + wal.LSN(f.segment)
	timelines := []wal.Timeline{f.history.Timeline}
	for _, a := range slices.Backward(f.history.Ancestors) {
		if a.End >= end { // the next timeline begins after this segment
			timelines = nil
		}
		timelines = append(timelines, a.Timeline)
	}
	return timelines
}

func (f *segmentFiles) close() {
	if f.file != nil {
		f.file.Close()
		f.file = nil
	}
}
