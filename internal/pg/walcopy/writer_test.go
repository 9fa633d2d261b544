package walcopy

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

const segment = 1 << 20

func at(lsn wal.LSN) wal.Position { return wal.Position{Timeline: 1, LSN: lsn} }

func walOf(length int) []byte { return bytes.Repeat([]byte{1}, length) }

// newWriter returns the Writer of a standby that has 100 bytes of its second segment.
func newWriter(t *testing.T) *Writer {
	self := runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	w := &Writer{End: at(segment + 100), Segment: segment, dir: t.TempDir(), user: self}
	require.NoError(t, os.WriteFile(w.path(w.End), append(walOf(100), make([]byte, segment-100)...), 0o600))
	return w
}

func TestOnlyWALThatContinuesTheStandbysIsWritten(t *testing.T) {
	w := newWriter(t)
	require.ErrorContains(t, w.write(at(segment+101), walOf(1)), "expected it to continue")
	require.ErrorContains(t, w.WriteSegment(at(3*segment), walOf(1)), "expected it to continue")
	require.ErrorContains(t, w.WriteSegment(at(segment), walOf(segment+1)), "at most a segment")
	require.NoError(t, w.WriteSegment(at(segment), append(walOf(50), make([]byte, segment-50)...)),
		"an earlier state of the segment")
	assert.Equal(t, at(segment+100), w.End)

	require.NoError(t, w.WriteSegment(at(segment), walOf(200)))
	found, err := os.ReadFile(w.path(w.End))
	require.NoError(t, err)
	assert.Equal(t, walOf(200), bytes.TrimRight(found, "\x00"))
}

// A write that fails may have stored a part, which the standby will replay.
func TestTheNoteComesBeforeTheWAL(t *testing.T) {
	w := newWriter(t)
	require.NoError(t, os.Mkdir(w.path(at(2*segment)), 0o700))
	require.Error(t, w.WriteSegment(at(2*segment), walOf(10)))
	note, err := walfile.ReadCopied(w.dir)
	require.NoError(t, err)
	assert.Equal(t, walfile.Copied{Until: 2*segment + 10, Flushed: at(segment + 100)}, note)
}

func TestAHistoryFileIsNeverReplaced(t *testing.T) {
	const first = "1\t0/100000\tfirst\n"
	w := newWriter(t)
	require.NoError(t, w.WriteHistory(2, first))
	require.NoError(t, w.WriteHistory(2, "1\t0/200000\tsecond\n"))
	found, err := os.ReadFile(filepath.Join(w.dir, "00000002.history"))
	require.NoError(t, err)
	assert.Equal(t, first, string(found))
}
