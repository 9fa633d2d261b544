//go:build realpg

package standby_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
)

// The archive hangs in the moment in which a standby has lost its WAL receiver, and writes wait for that standby.
func TestRealStandbyLeavesAnArchiveThatHangs(t *testing.T) {
	b := agenttest.RealAgent(t, "")
	b.Down(t, pg.Fast)
	primary := b.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	b.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+
		" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n"+
		"restore_command = 'test -e hold && sleep 100; exit 1'\n")
	require.NoError(t, b.Server.StartStandby(t.Context()))
	streams := func() bool {
		return b.SQL(t, "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") == "1"
	}
	require.Eventually(t, streams, time.Minute, timing.PollInterval)

	require.NoError(t, os.WriteFile(filepath.Join(b.Conf.DataDir, "hold"), nil, 0o644))
	_, err := b.DB.HaltReceiver(t.Context())
	require.NoError(t, err)
	require.NoError(t, b.DB.ResumeReceiver())
	b.Req.Request = agenttest.RecurringMonitor()
	cluster := b.Cluster.(*agenttest.FakeCluster)
	cluster.ScoreOf["c"] = 1001
	monitor := func() error {
		status, err := b.Server.AwaitStatus(t.Context())
		require.NoError(t, err)
		return b.Standby.Check(t.Context(), status)
	}
	require.Eventually(t, func() bool {
		return b.DB.RestoreHangs(server.RestoreCommandTimeout) != ""
	}, time.Minute, timing.PollInterval)
	cluster.Record = "serial=1 timeline=1 node=c sync=c:0"
	for range 3 {
		require.NoError(t, monitor())
	}
	require.False(t, streams(), "nothing waits for it, and it is left alone")

	cluster.Record = "serial=1 timeline=1 node=c sync=c:1:b"
	require.NoError(t, monitor())
	require.Positive(t, b.DB.RunsWithout(restored.Setting))
	require.Eventually(t, streams, 30*time.Second, timing.PollInterval, "sooner than the command ends")

	require.NoError(t, b.Standby.UseArchive(t.Context()))
	require.Positive(t, b.DB.RunsWithout(restored.Setting), "it is not tried every minute")
}
