package walfile

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestListWritten(t *testing.T) {
	const size = 1 << 20
	dir := t.TempDir()
	for name, file := range map[string]struct {
		address wal.LSN
		size    int
	}{
		"000000010000000000000003":         {3 * size, size},
		"000000010000000100000000.partial": {1 << 32, size},
		"000000020000000000000003":         {3 * size, size},
		"000000010000000000000004":         {1 * size, size}, // recycled
		"000000010000000000000005":         {0, size},        // filled with zeros
		"000000010000000000000006":         {6 * size, 0},    // empty
		"000000010000000000000007":         {7 * size, 16},   // shorter than a header
		"00000002.history":                 {3 * size, size},
	} {
		data := make([]byte, size)
		binary.NativeEndian.PutUint64(data[8:], uint64(file.address))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data[:file.size], 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "archive_status"), 0o700))

	found, err := ListWritten(t.Context(), dir)
	require.NoError(t, err)
	require.Equal(t, []Written{
		{"000000010000000000000003", 3 * size, size, 0},
		{"000000010000000100000000.partial", 1 << 32, size, 0},
		{"000000020000000000000003", 3 * size, size, 0},
	}, found)

	require.NoError(t, os.Mkdir(filepath.Join(dir, "000000010000000000000008"), 0o700))
	_, err = ListWritten(t.Context(), dir)
	require.Error(t, err, "a segment that cannot be read is not left out in silence")
	_, err = ListWritten(t.Context(), filepath.Join(dir, "missing"))
	require.ErrorIs(t, err, fs.ErrNotExist)
}
