package settings

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
)

func TestAPauseOfRecyclingLeavesTheUsersValue(t *testing.T) {
	for _, before := range []string{"work_mem = '8MB'\n", "wal_recycle = 'off'\n", "wal_recycle = 'on'\n"} {
		c := pg.Config{DataDir: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}}
		require.NoError(t, os.WriteFile(filepath.Join(c.DataDir, autoConfName), []byte(before), 0o600))
		for range 2 { // as at two starts
			require.NoError(t, PauseRecycling(t.Context(), c))
		}
		paused, err := readAutoConf(c)
		require.NoError(t, err)
		require.Equal(t, "off", paused.values()[recycleSetting])
		require.Equal(t, before, string(paused.recycling()))
		require.Equal(t, before, WithoutNotes(string(paused)), "as a node gets the file when it joins")
	}
}
