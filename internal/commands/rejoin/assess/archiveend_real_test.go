//go:build realpg

package assess

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
)

func TestRealEndOfTheArchive(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_retrieve_retry_interval = '100ms'\n"+
		"restore_command = 'while test -e hold; do sleep 0.1; done; exit 1'\n")
	i := pg.New(a.Conf.Instance())
	awaitsWAL := func() bool { return (&Facts{}).awaitsWAL(t.Context(), survey.Instance{Instance: i}) }
	require.True(t, awaitsWAL())

	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	require.False(t, awaitsWAL(), "restore_command has not answered")
	require.NoError(t, os.Remove(hold))

	require.NoError(t, a.Server.RestartStandbyWithoutArchive(t.Context()))
	require.False(t, awaitsWAL(), "it runs without restore_command")

	// The value names the file as the agent's filter does.
	pause := filepath.Join(a.Conf.Host, "pause")
	a.Down(t, pg.Fast)
	a.Run(t, "pg_ctl", "-D", a.Conf.DataDir, "-l", a.Conf.LogPath, "-w", "start",
		"-o", "-c restore_command='PGSQLMS_PAUSE_FILE="+pause+" false'")
	require.True(t, awaitsWAL())
	require.NoError(t, os.WriteFile(pause, nil, 0o644))
	require.NoError(t, os.Chtimes(pause, time.Time{}, time.Now().Add(time.Hour)))
	require.False(t, awaitsWAL(), "restore_command is paused")
}
