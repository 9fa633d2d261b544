//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// The archive hangs in the moment in which a standby has lost its WAL receiver, and writes wait for that standby.
func TestRealStandbyLeavesAnArchiveThatHangs(t *testing.T) {
	b := realInstance{realAgent(t, "")}
	b.down(t, pg.Fast)
	primary := b.copied(t)
	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)
	b.configure(t, "primary_conninfo = 'host="+primary.conf.Host+" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n"+
		"restore_command = 'test -e hold && sleep 100; exit 1'\n")
	require.NoError(t, b.server.StartStandby(t.Context()))
	streams := func() bool {
		return b.sql(t, "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") == "1"
	}
	require.Eventually(t, streams, time.Minute, timing.PollInterval)

	require.NoError(t, os.WriteFile(filepath.Join(b.conf.DataDir, "hold"), nil, 0o644))
	_, err := b.db.HaltReceiver(t.Context())
	require.NoError(t, err)
	require.NoError(t, b.db.ResumeReceiver())
	b.req.Request = recurringMonitor()
	cluster := b.crm.(*fakeCluster)
	cluster.scores["c"] = 1001
	monitor := func() error {
		status, err := b.server.AwaitStatus(t.Context())
		require.NoError(t, err)
		return b.standby.Watch(t.Context(), status)
	}
	require.Eventually(t, func() bool { return b.db.RestoreHangs(server.RestorePatience) != "" }, time.Minute, timing.PollInterval)
	cluster.property = "serial=1 timeline=1 node=c sync=c:0"
	for range 3 {
		require.NoError(t, monitor())
	}
	require.False(t, streams(), "nothing waits for it, and it is left alone")

	cluster.property = "serial=1 timeline=1 node=c sync=c:1:b"
	require.NoError(t, monitor())
	require.Positive(t, b.db.RunsWithout(server.RestoreCommand))
	require.Eventually(t, streams, 30*time.Second, timing.PollInterval, "sooner than the command ends")

	require.NoError(t, b.standby.UseArchive(t.Context()))
	require.Positive(t, b.db.RunsWithout(server.RestoreCommand), "it is not tried every minute")
}

// PostgreSQL asks restore_command for newer timelines before anything else.
func TestRealStartDoesNotWaitForTheArchive(t *testing.T) {
	a := realInstance{realAgent(t, "restore_command = 'test -e hold && sleep 100; exit 1'\n")}
	a.down(t, pg.Fast)
	hold := filepath.Join(a.conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	require.NoError(t, a.server.StartStandby(ctx))
	require.Empty(t, a.sql(t, "SHOW restore_command"))

	require.NoError(t, os.Remove(hold))
	require.NoError(t, a.server.RestartStandby(ctx, a.db))
	require.NotEmpty(t, a.sql(t, "SHOW restore_command"))
}
