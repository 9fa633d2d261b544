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

// The standby has once run out of WAL, as in the pause of a failover, and the primary has removed what it needs.
func TestRealStandbyThatCatchesUpIsLeftAlone(t *testing.T) {
	primary, b := agenttest.StreamingPair(t, "")
	b.Down(t, pg.Fast)
	archive, archived := primary.Conf.Host, []string{}
	for range 4 {
		primary.SQL(t, "INSERT INTO t VALUES (0)")
		name := primary.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
		segment, err := os.ReadFile(filepath.Join(primary.Conf.DataDir, "pg_wal", name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(archive, name), segment, 0o644))
		archived = append(archived, name)
	}
	for range 2 { // these segments are a gap in the archive
		primary.SQL(t, "INSERT INTO t VALUES (0); SELECT pg_switch_wal()")
		primary.SQL(t, "CHECKPOINT")
	}

	// Once the archive is open, each call waits for a ticket.
	open, ticket := filepath.Join(b.Conf.Host, "open"), filepath.Join(b.Conf.Host, "ticket")
	b.Configure(t, "restore_command = 'test -e "+open+" -a -e "+archive+"/%f || exit 1; "+
		"until rm "+ticket+" 2>&-; do sleep 0.02; done; cp "+archive+"/%f %p'\n")
	require.NoError(t, b.Server.StartStandby(t.Context()))
	b.AwaitSQL(t, "SELECT pg_last_wal_receive_lsn() IS NOT NULL", "t")
	cluster := b.Cluster.(*agenttest.FakeCluster)
	cluster.ScoreOf["c"], cluster.Record = 1001, "serial=1 timeline=2 node=c sync=c:0"
	b.Conf.PauseRestoreCommand = true

	for range 3 {
		b.Server.PauseRestore()
		checkStandby(t, b)
	}
	require.Contains(t, cluster.Status["b"], "needs the archive")
	require.False(t, b.Server.MayRestoreBePaused())

	require.NoError(t, os.WriteFile(open, nil, 0o644))
	for _, name := range archived {
		require.NoError(t, os.WriteFile(ticket, nil, 0o644))
		require.Eventually(t, func() bool {
			_, err := os.Stat(filepath.Join(b.Conf.DataDir, "pg_wal/archive_status", name+".done"))
			return err == nil
		}, time.Minute, timing.PollInterval)
		checkStandby(t, b)
		require.Contains(t, cluster.Status["b"], "needs the archive")
	}

	require.NoError(t, os.Remove(open))
	require.NoError(t, os.WriteFile(ticket, nil, 0o644)) // for a call that has begun
	b.AwaitSQL(t, "SELECT count(*) FROM t", "14")
	b.AwaitSQL(t, "SELECT (pg_last_wal_replay_lsn() - '0/0') % (16 * 1024 * 1024)", "0")
	checkStandby(t, b)
	checkStandby(t, b)
	require.Contains(t, cluster.Status["b"], "has already been removed")
}
