//go:build realpg

package server_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

// PostgreSQL calls restore_command for newer timelines before anything else.
func TestRealStartDoesNotWaitForTheArchive(t *testing.T) {
	a := agenttest.RealAgent(t, "restore_command = 'test -e hold && sleep 100; exit 1'\n")
	a.Down(t, pg.Fast)
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	require.NoError(t, a.Server.StartStandby(ctx))
	require.Empty(t, a.SQL(t, "SHOW restore_command"))

	require.NoError(t, os.Remove(hold))
	require.NoError(t, a.Server.RestartStandby(ctx))
	require.NotEmpty(t, a.SQL(t, "SHOW restore_command"))
}

// A start that has no file for PostgreSQL's output opens the instance again, and must still leave out restore_command.
func TestRealRestartWithoutArchiveAndWithoutOutputFile(t *testing.T) {
	a := agenttest.RealAgent(t, "restore_command = 'exit 1'\n")
	a.Conf.LogPath = filepath.Join(a.Conf.DataDir, "PG_VERSION", "log") // below a file
	require.NoError(t, a.Server.RestartStandbyWithoutArchive(t.Context()))
	require.Empty(t, a.SQL(t, "SHOW restore_command"))
}
