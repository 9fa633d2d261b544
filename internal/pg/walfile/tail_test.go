package walfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg/wal"
)

// A power loss drops a page of the last segment, and may keep the pages after it. Records span up to three segments.
func TestTheTailEndsWhereTheWholeWALEnds(t *testing.T) {
	const segment = 1 << 20
	dir := Dir{Path: filepath.Join(t.TempDir(), "pg_wal"), Segment: segment, History: wal.History{Timeline: 1}}
	rapid.Check(t, func(t *rapid.T) {
		w := &walWriter{segment: segment, bytes: make([]byte, segment)}
		w.write(nil, 10, 0)
		sizes := rapid.SampledFrom([]int{0, 0, 100, 100, PageSize, 3 * PageSize, 3 * PageSize, segment})
		for _, size := range rapid.SliceOfN(sizes, 0, 5).Draw(t, "sizes") {
			if w.matters = w.matters[:0]; size == 0 {
				w.write(nil, managerXLOG, infoSwitch)
			} else {
				w.write(make([]byte, size), 10, 0)
			}
		}
		w.bytes = append(w.bytes, make([]byte, roundUp(w.at(), segment)-w.at())...)
		if lost := len(w.bytes) - segment + PageSize*rapid.IntRange(0, 5).Draw(t, "lost page"); lost > segment {
			clear(w.bytes[lost:][:PageSize])
		}
		require.NoError(t, os.RemoveAll(dir.Path))
		require.NoError(t, os.Mkdir(dir.Path, 0o700))
		for start := wal.LSN(segment); start < w.at(); start += segment {
			name := wal.Position{Timeline: 1, LSN: start}.SegmentFile(segment)
			require.NoError(t, os.WriteFile(filepath.Join(dir.Path, name), w.bytes[start:][:segment], 0o600))
		}
		whole := w.reader()
		whole.at = w.ends[0]
		ends := readEnds(whole)

		end, err := dir.FlushTail(t.Context(), rapid.SampledFrom(ends).Draw(t, "known"))
		require.NoError(t, err)
		require.Equal(t, ends[len(ends)-1], end)
	})
}
