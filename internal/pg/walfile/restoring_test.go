package walfile

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

const testSegment = 1 << 20

// threeSegments returns a pg_wal with WAL in the segments 1 to 3, and the end of that WAL.
func threeSegments(t *testing.T) (Dir, wal.LSN) {
	t.Helper()
	dir := Dir{Path: t.TempDir(), Segment: testSegment, History: wal.History{Timeline: 1}}
	w := &walWriter{segment: testSegment, bytes: make([]byte, testSegment)}
	for range 25 {
		w.write(make([]byte, testSegment/10), 10, 0)
	}
	end := w.at()
	w.bytes = append(w.bytes, make([]byte, 4*testSegment-end)...)
	for n := wal.LSN(1); n <= 3; n++ {
		require.NoError(t, os.WriteFile(segmentPath(dir, n), w.bytes[n*testSegment:][:testSegment], 0o600))
	}
	return dir, end
}

func segmentPath(dir Dir, number wal.LSN) string {
	return filepath.Join(dir.Path, wal.Position{Timeline: 1, LSN: number * testSegment}.SegmentFile(testSegment))
}

func TestTheWALDoesNotEndAtASegmentThatIsBeingRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, replaced := range []wal.LSN{1, 2, 3} {
			dir, _ := threeSegments(t)
			require.NoError(t, os.Rename(segmentPath(dir, replaced), filepath.Join(dir.Path, RestoredFile)))

			_, err := dir.End(t.Context(), testSegment+longPageHeader)
			require.ErrorIs(t, err, errBeingRestored)
			last, _, err := dir.LastFile(t.Context(), testSegment)
			require.NoError(t, err)
			assert.Equal(t, wal.Position{Timeline: 1, LSN: 4 * testSegment}, last)
			assert.Equal(t, replaced*testSegment, dir.MissingSegment(t.Context()))
		}
	})
}

func TestTheReadingWaitsForARestoredSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, whole := threeSegments(t)
		segment, restored := segmentPath(dir, 2), filepath.Join(dir.Path, RestoredFile)
		require.NoError(t, os.Rename(segment, restored))
		time.AfterFunc(time.Second, func() { assert.NoError(t, os.Rename(restored, segment)) })

		end, err := dir.End(t.Context(), testSegment+longPageHeader)
		require.ErrorIs(t, err, ErrEnd)
		assert.Equal(t, whole, end.LSN)
	})
}

func TestOtherRestoredFilesDoNotHideTheEndOfTheWAL(t *testing.T) {
	for name, change := range map[string]func(restored string, dir Dir) error{
		"restore_command still writes": func(restored string, _ Dir) error { return os.Truncate(restored, PageSize) },
		"it is another segment": func(restored string, dir Dir) error {
			data, err := os.ReadFile(segmentPath(dir, 1))
			require.NoError(t, err)
			return os.WriteFile(restored, data, 0o600)
		},
	} {
		dir, _ := threeSegments(t)
		restored := filepath.Join(dir.Path, RestoredFile)
		require.NoError(t, os.Rename(segmentPath(dir, 3), restored))
		require.NoError(t, change(restored, dir))

		_, err := dir.End(t.Context(), testSegment+longPageHeader)
		require.ErrorIs(t, err, ErrEnd, name)
		last, _, err := dir.LastFile(t.Context(), testSegment)
		require.NoError(t, err, name)
		assert.Equal(t, wal.LSN(3*testSegment), last.LSN, name)
		assert.Zero(t, dir.MissingSegment(t.Context()), name)
	}
}

// The server may rename the restored file between any two steps of the reader.
func TestASegmentThatIsRenamedDuringTheReadingIsFound(t *testing.T) {
	dir, _ := threeSegments(t)
	segment, restored := segmentPath(dir, 3), filepath.Join(dir.Path, RestoredFile)
	for range 3000 {
		require.NoError(t, os.Rename(segment, restored))
		renamed := make(chan error)
		go func() { renamed <- os.Rename(restored, segment) }()
		for done := false; !done; {
			select {
			case err := <-renamed:
				require.NoError(t, err)
				done = true
			default:
				files := dir.filesAsTheyAre(t.Context())
				require.NotErrorIs(t, files.open(3*testSegment), ErrEnd)
				files.close()
				runtime.Gosched()
			}
		}
	}
}

func TestTheWALDoesNotEndAtASegmentThatCannotBeRead(t *testing.T) {
	dir, _ := threeSegments(t)
	require.NoError(t, os.Remove(segmentPath(dir, 2)))
	require.NoError(t, os.Mkdir(segmentPath(dir, 2), 0o700))
	_, _, err := dir.LastFile(t.Context(), testSegment)
	require.Error(t, err)
}
