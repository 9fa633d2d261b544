package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestAnUnreadableNoteCountsAsCopiedWAL(t *testing.T) {
	dir := t.TempDir()
	d := dirOf(Config{DataDir: dir, User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}})
	_, found := d.copiedBeyond(1)
	assert.False(t, found, "there is no note")

	require.NoError(t, os.MkdirAll(filepath.Join(dir, "pg_wal", "pgsqlms.copied"), 0o700))
	_, found = d.copiedBeyond(1)
	assert.True(t, found)
}
