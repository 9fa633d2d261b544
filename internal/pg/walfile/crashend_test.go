package walfile

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// crashedLog has 200 records of 1000 bytes on timeline 2, in segments of 64 kB, and one of five pages after them.
func crashedLog() *walWriter {
	w := &walWriter{segment: 8 * PageSize}
	w.bytes = make([]byte, w.segment)
	for range 200 {
		w.write(make([]byte, 1000-recordHeader), 10, 0)
	}
	w.write(make([]byte, 5*PageSize), 10, 0)
	for page := w.segment; page < uint64(len(w.bytes)); page += PageSize {
		binary.NativeEndian.PutUint32(w.bytes[page+4:], 2)
		if page%w.segment == 0 {
			binary.NativeEndian.PutUint64(w.bytes[page+24:], 77)
			binary.NativeEndian.PutUint32(w.bytes[page+32:], uint32(w.segment))
			binary.NativeEndian.PutUint32(w.bytes[page+36:], PageSize)
		}
	}
	return w
}

func (w *walWriter) crashEnd(t *testing.T, redo wal.LSN) CrashEnd {
	t.Helper()
	pages := &validPages{
		read: w.reader().page, system: 77, segment: w.segment, history: wal.History{Timeline: 1}.After(2, 8),
	}
	found, err := replayEnd(&recordReader{page: pages.page, segment: w.segment}, redo)
	require.NoError(t, err)
	return found
}

func TestCrashRecoveryEndsAtTheFirstDamage(t *testing.T) {
	const segment, page = 16 * PageSize, 18 * PageSize
	whole := crashedLog()
	redo := whole.ends[20]
	require.Equal(t, CrashEnd{End: wal.Position{LSN: whole.at()}}, whole.crashEnd(t, redo))
	for name, c := range map[string]struct {
		at   wal.LSN
		bits byte
	}{
		"a record":                {page + 500, 1},
		"a page's magic number":   {page, 1},
		"its flags":               {page + 2, 0x10},
		"an unknown timeline":     {page + 4, 4},
		"an earlier timeline":     {page + 4, 3},
		"its address":             {page + 9, 1},
		"the system identifier":   {segment + 24, 1},
		"the size of a segment":   {segment + 32, 1},
		"the size of a page":      {segment + 36, 1},
		"the first file's header": {8*PageSize + 24, 1},
		"the first page's header": {redo - redo%PageSize + 9, 1},
	} {
		w := crashedLog()
		w.bytes[c.at] ^= c.bits
		assert.LessOrEqual(t, w.crashEnd(t, redo).End.LSN, max(c.at, redo), name)
	}
}

func TestATornRecordReachesAsFarAsItsPages(t *testing.T) {
	w := crashedLog()
	redo, begin := w.ends[0], w.ends[199]
	reach := roundUp(begin, PageSize) + 2*PageSize
	w.bytes = w.bytes[:reach]
	torn := TornRecord{Begin: begin, Length: 5*PageSize + recordHeader, Reach: reach}
	assert.Equal(t, CrashEnd{End: wal.Position{LSN: begin}, Torn: torn}, w.crashEnd(t, redo))

	w.bytes[reach-PageSize+16]++
	assert.Equal(t, reach-PageSize, w.crashEnd(t, redo).Torn.Reach, "the last page continues another record")

	w = crashedLog()
	w.bytes[w.at()-20]++
	assert.Less(t, w.crashEnd(t, redo).Torn.Reach, w.at(), "a whole record that is damaged")
}
