//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

func TestRealSwitchoverAwaitsTheArchiver(t *testing.T) {
	a := agenttest.RealAgent(t, "archive_mode = on\n"+
		"archive_command = 'while test -e hold; do sleep 0.1; done; case %f in *.*) ;; *) sleep 1; esac'\n")
	a.Promoted(t)
	isBehindAfterNotification := func() string {
		agenttest.NextAction(a.Agent, "notify", "master_uname=b", "demote_uname=b", "promote_uname=a")
		require.NoError(t, actionsOn(a.Parts).prepareShutdown(t.Context()))
		return a.SQL(t, "SELECT count(*) > 0 FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'")
	}
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	a.SQL(t, "CREATE TABLE written (); SELECT pg_switch_wal()")
	require.Equal(t, "t", isBehindAfterNotification(), "an archive that hangs does not hold the demotion up")

	require.NoError(t, os.Remove(hold))
	require.Equal(t, "f", isBehindAfterNotification())
}
