package newdata

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

const storedCopy = "main.before-rejoin-20270105T120000Z"

// withStored puts what an interrupted rejoin of a release has left beside the data directory.
func withStored(t *testing.T, sample string) spreadDir {
	t.Helper()
	w := newSpreadDir(t)
	require.NoError(t, os.CopyFS(filepath.Dir(w.dir), os.DirFS("../../../test/released/testdata/stored/"+sample)))
	return w
}

func TestTheStoredWorkBesideTheDataIsRead(t *testing.T) {
	w := withStored(t, "0.5.0/rejoin-beside")
	require.NoError(t, os.RemoveAll(w.dir))
	require.Equal(t, w.work+"/data", w.state().Aside)
	require.True(t, hasOwn(w.work))

	require.NoError(t, w.unmarkComplete())
	require.Equal(t, Elsewhere{WALLink: "/srv/wal", Tablespaces: 1}, w.state().Elsewhere)
}

func TestTheStoredWorkInPlaceIsRead(t *testing.T) {
	w := withStored(t, "0.5.0/rejoin-in-place")
	back := filepath.Join(filepath.Dir(w.dir), storedCopy)
	w.makeData(back)
	found := w.state()
	require.True(t, found.Changed && found.Filled)
	require.Equal(t, back, found.SafetyCopy)
	require.FileExists(t, found.OwnApart+"/postgresql.conf")
	require.Equal(t, []string{"/srv/wal", "/srv/volume"}, found.LostMounts)
	note, _ := readNote(w.work)
	require.Equal(t, Tablespaces{"1": "/srv/volume/space"}, note.Tablespaces)
}

// The note names the second segment as not archived, and has the fork in the third.
func TestAStoredSafetyCopyKeepsTheWALThatItsNoteNames(t *testing.T) {
	const size = 16 << 20
	w := withStored(t, "0.5.0/rejoin-in-place")
	require.NoError(t, os.RemoveAll(w.work))
	log := filepath.Join(filepath.Dir(w.dir), storedCopy, walDir)
	var segments []string
	for _, start := range []wal.LSN{size, 2 * size, 3 * size} {
		path := filepath.Join(log, wal.Position{Timeline: 2, LSN: start}.SegmentFile(size))
		w.file(path, string(binary.NativeEndian.AppendUint64(make([]byte, 8), uint64(start))))
		require.NoError(t, os.Truncate(path, size))
		segments = append(segments, path)
	}
	released, err := w.data.ReleaseSafetyCopies(wal.History{Timeline: 1})
	require.NoError(t, err)
	require.Empty(t, released, "that history lacks the fork")

	_, err = w.data.ReleaseSafetyCopies(wal.History{Timeline: 2})
	require.NoError(t, err)
	left, err := filepath.Glob(log + "/*")
	require.NoError(t, err)
	require.Equal(t, segments[1:], left)
}
