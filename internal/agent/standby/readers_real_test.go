//go:build realpg

package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

func checkStandby(t *testing.T, b agenttest.RealInstance) {
	t.Helper()
	b.Req.Request = agenttest.RecurringMonitor()
	status, err := b.Server.AwaitStatus(t.Context())
	require.NoError(t, err)
	require.NoError(t, b.Standby.Check(t.Context(), status))
}

// The standby cannot follow the next timeline until it has replayed its WAL.
func TestRealReadersAreEndedIfCommitsNeedTheStandby(t *testing.T) {
	primary, b := agenttest.StreamingPair(t, "")
	reader := b.Block(t, primary, agenttest.LockConflict)
	primary.Down(t, pg.Fast)
	require.NoError(t, primary.DB.SetStandby(t.Context()))
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	cluster := b.Cluster.(*agenttest.FakeCluster)
	cluster.ScoreOf["c"], cluster.ScoreOf["a"] = 1001, 1000

	cluster.Record = "serial=1 timeline=2 node=c sync=c:1:a,b"
	checkStandby(t, b)
	require.True(t, reader(), "another standby acknowledges the commits")

	cluster.ScoreOf["a"] = -1000
	checkStandby(t, b)
	require.False(t, reader())
	primary.AwaitSQL(t, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "1")
}

func TestRealReadersAreEndedIfACommitWaitsForTheReplay(t *testing.T) {
	primary, b := agenttest.StreamingPair(t, "")
	reader := b.Block(t, primary, agenttest.LockConflict)
	waitFor := func(list string) {
		primary.Configure(t, "synchronous_standby_names = '"+list+"'\n")
		require.NoError(t, primary.DB.Reload(t.Context()))
		primary.AwaitSQL(t, "SHOW synchronous_standby_names", list)
		require.Eventually(t, func() bool { return primary.CommitsWait(t) }, time.Minute, 10*time.Millisecond)
	}
	const waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"

	waitFor("a")
	primary.SQLInBackground(t, "CREATE TABLE elsewhere ()")
	primary.AwaitSQL(t, waiting, "1")
	checkStandby(t, b)
	require.True(t, reader(), "the commit waits for another standby")

	waitFor("ANY 1 (a, b)")
	primary.SQL(t, "CREATE TABLE flushed ()")
	primary.AwaitSQL(t, waiting, "0")
	checkStandby(t, b)
	require.True(t, reader(), "commits wait only for the flush")

	primary.SQLInBackground(t, "SET synchronous_commit = remote_apply; CREATE TABLE applied ()")
	primary.AwaitSQL(t, waiting, "1")
	primary.AwaitSQL(t, "SELECT flush_lsn >= pg_current_wal_lsn() FROM pg_stat_replication", "t")
	checkStandby(t, b)
	require.False(t, reader())
	primary.AwaitSQL(t, waiting, "0")
}
