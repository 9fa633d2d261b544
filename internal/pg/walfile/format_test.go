package walfile

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// No reader finds an end in the WAL of a newer version, whether the pages or the data directory tell that version.
func TestANewerVersionHasNoCertainEnd(t *testing.T) {
	const size = 4 * PageSize
	for _, c := range []struct {
		magic uint16
		major int
		newer bool
	}{{0xD118, 18, false}, {0xD122, 19, false}, {0xD122, 0, false}, {0xD123, 0, true}, {0xD123, 19, true},
		{0xD122, 20, true}} {
		w := &walWriter{segment: size, bytes: make([]byte, size), magic: c.magic}
		w.write(make([]byte, 100), 10, 0)
		w.write(make([]byte, PageSize), 10, 0)
		data := make([]byte, size)
		copy(data, w.bytes[size:])
		binary.NativeEndian.PutUint32(data[32:], size)
		binary.NativeEndian.PutUint32(data[36:], PageSize)
		d := Dir{Path: t.TempDir(), Segment: size, History: wal.History{Timeline: 1}, Major: c.major}
		require.NoError(t, os.WriteFile(filepath.Join(d.Path, wal.Position{Timeline: 1, LSN: size}.SegmentFile(size)),
			data, 0o600))

		errs := map[string]error{}
		var end wal.Position
		end, errs["End"] = d.End(t.Context(), w.ends[0])
		assert.Equal(t, w.at(), end.LSN, "what has a right checksum is there")
		assert.Equal(t, !c.newer, errors.Is(errs["End"], ErrEnd), "%+v", c)
		_, _, errs["CopiedEnd"] = d.CopiedEnd(t.Context(), w.ends[0], Copied{})
		_, errs["RecordEnd"] = d.RecordEnd(t.Context(), w.ends[0])
		_, errs["CrashEnd"] = d.CrashEnd(t.Context(), 0, w.ends[0])
		_, _, errs["LastFile"] = d.LastFile(t.Context(), size)
		if c.major <= NewestMajor {
			_, errs["ReadSegment"] = ReadSegment(data)
		}
		for reader, err := range errs {
			assert.Equal(t, c.newer, errors.Is(err, ErrNewerVersion), "%s of %+v: %v", reader, c, err)
		}
	}
}

func TestCrashRecoveryEndsAtAFlagThatTheVersionLacks(t *testing.T) {
	const page = 18 * PageSize
	w := crashedLog()
	for at := w.segment; at < uint64(len(w.bytes)); at += PageSize {
		binary.NativeEndian.PutUint16(w.bytes[at:], 0xD122)
	}
	require.Equal(t, w.at(), w.crashEnd(t, w.ends[20]).End.LSN)
	w.bytes[page+2] |= 0x8
	assert.LessOrEqual(t, w.crashEnd(t, w.ends[20]).End.LSN, wal.LSN(page))
}
