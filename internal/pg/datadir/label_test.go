package datadir

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

// pg_control of a base backup is from the end of the copy, so it must not stand in for a damaged label.
func TestReplayStartsWhereTheLabelSays(t *testing.T) {
	d := dirOf(Config{DataDir: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid())}})
	require.NoError(t, os.WriteFile(d.Path("backup_label"), []byte("START WAL LOCATION: 0/5000028 (file 5)\n"), 0o600))
	start, err := d.ReplayStart(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "0/5000028", start.String())

	require.NoError(t, os.WriteFile(d.Path("backup_label"), []byte("START WAL LOCATION: nowhere\n"), 0o600))
	_, err = d.ReplayStart(t.Context())
	assert.ErrorContains(t, err, "nowhere")
}
