package walfile

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg/wal"
)

// walWriter writes WAL as the server does, record by record and byte by byte, independently of the reader.
type walWriter struct {
	bytes   []byte // from LSN 0 on
	before  wal.LSN
	ends    []wal.LSN // of the records
	matters []int     // bytes of records, and of what a page's header says for them
	segment uint64
	magic   uint16 // zero for that of 15
}

func (w *walWriter) at() wal.LSN { return wal.LSN(len(w.bytes)) }

func (w *walWriter) openPage(left int) {
	info := uint16(0)
	if left > 0 {
		info |= pageContinues
	}
	size := shortPageHeader
	if uint64(w.at())%w.segment == 0 {
		info |= pageIsLong
		size = longPageHeader
	}
	head := make([]byte, size)
	binary.NativeEndian.PutUint16(head, cmp.Or(w.magic, 0xD110))
	binary.NativeEndian.PutUint16(head[2:], info)
	binary.NativeEndian.PutUint32(head[4:], 1)
	binary.NativeEndian.PutUint64(head[8:], uint64(w.at()))
	binary.NativeEndian.PutUint32(head[16:], uint32(left))
	w.mark(8, 8)
	if left > 0 {
		w.mark(16, 4)
	}
	w.bytes = append(w.bytes, head...)
}

func (w *walWriter) mark(from, bytes int) {
	for n := range bytes {
		w.matters = append(w.matters, int(w.at())+from+n)
	}
}

func (w *walWriter) write(data []byte, manager, info byte) {
	if w.at()%PageSize == 0 {
		w.openPage(0)
	}
	begin := w.at()
	rec := make([]byte, recordHeader, recordHeader+len(data))
	binary.NativeEndian.PutUint32(rec, uint32(recordHeader+len(data)))
	binary.NativeEndian.PutUint64(rec[8:], uint64(w.before))
	rec[16], rec[17] = info, manager
	crc := crc32.Checksum(data, castagnoli())
	binary.NativeEndian.PutUint32(rec[20:], crc32.Update(crc, castagnoli(), rec[:20]))
	rec = append(rec, data...)
	for n, b := range rec {
		if w.at()%PageSize == 0 {
			w.openPage(len(rec) - n)
		}
		w.mark(0, 1)
		w.bytes = append(w.bytes, b)
	}
	for w.at()%8 != 0 {
		w.bytes = append(w.bytes, 0)
	}
	w.before = begin
	if manager == 0 && info == infoSwitch {
		for uint64(w.at())%w.segment != 0 {
			w.bytes = append(w.bytes, 0)
		}
	}
	w.ends = append(w.ends, w.at())
}

// reader reads them back, with nothing but zeros behind.
func (w *walWriter) reader() *recordReader {
	return &recordReader{segment: w.segment, page: func(start wal.LSN) ([]byte, error) {
		page := make([]byte, PageSize)
		if int(start) < len(w.bytes) {
			copy(page, w.bytes[start:])
		}
		return page, nil
	}}
}

// anyLog draws one of some segments of 64 kB, which keeps it small.
func anyLog(t *rapid.T) *walWriter {
	w := &walWriter{segment: 8 * PageSize}
	w.bytes = make([]byte, w.segment) // LSNs begin with the second segment
	for range rapid.IntRange(1, 30).Draw(t, "records") {
		size := rapid.OneOf(rapid.IntRange(0, 200), rapid.IntRange(0, 3*PageSize), rapid.Just(10*PageSize)).
			Draw(t, "size")
		data := make([]byte, size)
		for n := range data {
			data[n] = byte(n*7 + size)
		}
		if rapid.IntRange(0, 20).Draw(t, "switch") == 0 {
			w.write(nil, 0, infoSwitch)
		} else {
			w.write(data, 10, 0)
		}
	}
	return w
}

// readEnds reads to the end of the WAL and returns the start position and the end of every record.
func readEnds(r *recordReader) []wal.LSN {
	ends := []wal.LSN{r.at}
	for r.next() == nil {
		ends = append(ends, r.at)
	}
	return ends
}

func TestRecordsAreRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := anyLog(t)
		r := w.reader()
		r.at = wal.LSN(w.segment)
		require.Equal(t, w.ends, readEnds(r)[1:])
	})
}

// Whichever record replay has reached, what follows is found; also where the
// place replay names is a begin behind a page's header.
func TestRecordsAreSought(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := anyLog(t)
		n := rapid.IntRange(0, len(w.ends)-1).Draw(t, "replayed")
		r := w.reader()
		require.NoError(t, r.seek(w.ends[n]))
		require.Equal(t, w.ends[n:], readEnds(r))
		if begin, err := r.begin(w.ends[n]); err == nil && n+1 < len(w.ends) {
			require.NoError(t, r.seek(begin))
			require.Equal(t, w.ends[n:], readEnds(r))
		}
		require.ErrorIs(t, r.seek(w.ends[n]-4), ErrEnd, "no record ends there")
		require.NoError(t, r.reach(w.ends[n]-4))
		require.Equal(t, w.ends[n:], readEnds(r), "a fork of another server's WAL may be there")
	})
}

// A single wrong bit ends the WAL before the record that it affects.
// A base backup's REDO location is the first record of a segment, and its WAL begins there.
func TestTheFirstRecordOfASegmentIsSoughtWithoutTheSegmentBefore(t *testing.T) {
	w := &walWriter{segment: 8 * PageSize}
	w.bytes = make([]byte, 4*w.segment)
	redo := w.at() + longPageHeader
	require.ErrorIs(t, w.reader().seek(redo), ErrEnd, "without its own segment")
	w.write([]byte("first"), 1, 0)
	w.write([]byte("second"), 1, 0)
	r := w.reader()
	require.NoError(t, r.seek(redo))
	require.Equal(t, w.ends, readEnds(r)[1:])
}

func TestRecordsEndAtDamage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := anyLog(t)
		whole := append([]wal.LSN{wal.LSN(w.segment)}, w.ends...)
		place := rapid.SampledFrom(w.matters).Draw(t, "place")
		w.bytes[place] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		n := slices.IndexFunc(whole, func(end wal.LSN) bool { return int(end) > place })
		r := w.reader()
		r.at = whole[0]
		require.Equal(t, whole[:n], readEnds(r))
	})
}

// Of two records the second goes on on the next page, and a third begins there.
func TestRecordsEndAtAWrongPage(t *testing.T) {
	for what, change := range map[string]func(header []byte){
		"not one bit":          func([]byte) {},
		"another address":      func(h []byte) { h[8+2] ^= 1 },
		"it does not go on":    func(h []byte) { binary.NativeEndian.PutUint16(h[2:], 0) },
		"more is left":         func(h []byte) { h[16]++ },
		"a segment's first":    func(h []byte) { binary.NativeEndian.PutUint16(h[2:], pageContinues|pageIsLong) },
		"of no page at all":    func(h []byte) { clear(h) },
		"it was never written": func(h []byte) { clear(h[:PageSize]) },
	} {
		w := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize)}
		w.write(make([]byte, 100), 10, 0)
		w.write(make([]byte, PageSize), 10, 0)
		w.write(make([]byte, 2*PageSize), 10, 0)
		change(w.bytes[9*PageSize:])
		r := w.reader()
		require.NoError(t, r.seek(w.ends[0]))
		if what == "not one bit" {
			require.Equal(t, w.ends, readEnds(r))
		} else {
			require.Equal(t, w.ends[:1], readEnds(r), what)
		}
	}

	// A record cannot begin where the rest of another is.
	w := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize)}
	w.write(make([]byte, PageSize-longPageHeader-recordHeader), 10, 0)
	require.Zero(t, w.at()%PageSize)
	w.write(make([]byte, 100), 10, 0)
	r := w.reader()
	require.NoError(t, r.seek(w.ends[0]))
	require.Equal(t, w.ends, readEnds(r))
	w.bytes[9*PageSize+2] = pageContinues
	require.NoError(t, r.seek(w.ends[0]))
	require.Equal(t, w.ends[:1], readEnds(r))
}

// A valid record left over from before a file was recycled does not belong to the WAL.
func TestRecordsLeftOverAreNotRead(t *testing.T) {
	old := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize)}
	log := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 16*PageSize)}
	for range 3 {
		old.write(make([]byte, 100), 10, 0)
	}
	log.write(make([]byte, 100), 10, 0)
	log.write(make([]byte, 100), 10, 0)
	last := log.at()
	left := old.bytes[uint64(last)-old.segment:]
	log.bytes = append(log.bytes, left...)
	require.NotZero(t, left[0])
	r := log.reader()
	require.NoError(t, r.seek(last))
	require.Equal(t, []wal.LSN{last}, readEnds(r), "its predecessor is another")
	r = log.reader()
	require.NoError(t, r.seek(log.ends[0]))
	require.Equal(t, log.ends, readEnds(r))

	log.bytes[log.ends[0]-recordAlign]++
	require.ErrorIs(t, log.reader().reachPastDamage(last), ErrEnd, "nor after damage")
	r = log.reader()
	require.NoError(t, r.reachPastDamage(log.ends[0]))
	require.Equal(t, log.ends, readEnds(r), "unlike a record of this WAL")
}

// The second record is damaged, and the position is a page boundary inside it.
func TestRecordsAfterDamageAreFoundFromAPageBoundary(t *testing.T) {
	w := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize)}
	w.write(make([]byte, 100), 10, 0)
	w.write(make([]byte, PageSize), 10, 0)
	w.bytes[w.ends[0]+recordHeader]++
	require.ErrorIs(t, w.reader().reachPastDamage(9*PageSize), ErrEnd, "nothing follows")

	w.write(make([]byte, 100), 10, 0)
	r := w.reader()
	require.NoError(t, r.reachPastDamage(9*PageSize))
	require.Equal(t, w.ends[1:], readEnds(r))
}

// The server was killed in the middle of a record, and wrote a new one where the rest would have gone. The flag for
// that depends on the version.
func TestRecordsOverwritten(t *testing.T) {
	for _, c := range []struct {
		magic, info uint16
		overwrote   bool
	}{{0xD101, 0x8, true}, {0xD118, 0x8, true}, {0xD118, 0xC, true}, {0xD118, 0x4, false}, {0xD122, 0x4, true},
		{0xD122, 0x8, false}} {
		w := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize), magic: c.magic}
		w.write(make([]byte, 100), 10, 0)
		before := w.before
		w.write(make([]byte, 2*PageSize), 10, 0)
		w.bytes = w.bytes[:9*PageSize]
		w.openPage(0)
		binary.NativeEndian.PutUint16(w.bytes[9*PageSize+2:], c.info)
		w.before = before
		w.write(make([]byte, 100), 10, 0)
		want := w.ends[:1]
		if c.overwrote {
			want = []wal.LSN{w.ends[0], 9 * PageSize, w.at()}
		}
		r := w.reader()
		require.NoError(t, r.seek(w.ends[0]))
		require.Equal(t, want, readEnds(r), "magic %X, flags %X", c.magic, c.info)
	}
}

func FuzzRecords(f *testing.F) {
	w := &walWriter{segment: 8 * PageSize, bytes: make([]byte, 8*PageSize)}
	w.write(make([]byte, 100), 10, 0)
	w.write(make([]byte, PageSize), 10, 0)
	f.Add(w.bytes[w.segment:], uint32(w.ends[0]))
	f.Fuzz(func(t *testing.T, bytes []byte, replayed uint32) {
		w := &walWriter{segment: 8 * PageSize, bytes: append(make([]byte, 8*PageSize), bytes...)}
		r := w.reader()
		if r.seek(wal.LSN(replayed)) != nil {
			return
		}
		for at := r.at; r.next() == nil; at = r.at {
			if r.at <= at {
				t.Fatalf("no progress at %s", at)
			}
		}
	})
}
