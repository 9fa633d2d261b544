//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

func TestRealSwitchoverDoesNotWaitForTheArchiver(t *testing.T) {
	a := agenttest.RealAgent(t, "archive_mode = on\narchive_command = 'echo %f >>archived'\n")
	a.Promoted(t)
	a.AwaitSQL(t, "SELECT archived_count > 0 FROM pg_stat_archiver", "t")
	agenttest.NextAction(a.Agent, "notify", "master_uname=b", "demote_uname=b", "promote_uname=a")
	require.NoError(t, actionsOn(a.Parts).prepareShutdown(t.Context()))
	last := a.SegmentNow(t)
	a.Down(t, pg.Fast)
	archived, err := os.ReadFile(filepath.Join(a.Conf.DataDir, "archived"))
	require.NoError(t, err)
	require.NotContains(t, string(archived), last)
	require.FileExists(t, filepath.Join(a.Conf.DataDir, "pg_wal/archive_status", last+".ready"))
}
