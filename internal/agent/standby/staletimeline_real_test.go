//go:build realpg

package standby_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// A standby waits for a timeline that never began, while another node is the primary of a later one. It is restarted
// once its replay has stood still for timing.Settled.
func TestRealStandbyThatWaitsForAnotherTimeline(t *testing.T) {
	stale := agenttest.RealAgent(t, "")
	position, err := stale.DB.WALPosition(t.Context())
	require.NoError(t, err)
	held := position.End.LSN
	stale.Down(t, pg.Fast)
	primary := stale.Copied(t)
	require.NoError(t, primary.DB.SkipTimeline(t.Context(), 2))
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	require.NoError(t, primary.DB.SkipTimeline(t.Context(), 2))
	primary.Promoted(t)

	file := filepath.Join(stale.Conf.DataDir, "pg_wal", "00000002.history")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "1\t%s\tno recovery target specified\n", held), 0o600))
	require.NoError(t, os.Chown(file, int(stale.Conf.User.UID), int(stale.Conf.User.GID)))
	stale.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+
		" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n")
	require.NoError(t, stale.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		_, err := stale.DB.History(3)
		return err == nil
	}, time.Minute, timing.PollInterval)

	stale.Req.Request = agenttest.RecurringMonitor()
	stale.Cluster.(*agenttest.FakeCluster).ScoreOf["c"] = 1001
	monitor := func(replayed wal.LSN) error {
		return stale.Standby.Check(t.Context(), query.Status{InRecovery: true, Replay: &replayed})
	}
	for n, replayed := range []wal.LSN{held - 2, held - 1, held} {
		require.NoError(t, monitor(replayed), "monitor %d: it replays", n)
	}
	require.ErrorContains(t, monitor(held),
		"waits for timeline 2, but the primary's timeline 3 does not descend from it")

	// It is restarted only once, and not for a primary that the record does not know.
	stale.Forget()
	for range timing.Settled.Monitors + 2 {
		require.NoError(t, monitor(held))
	}
	stale.Cluster.(*agenttest.FakeCluster).Record = "serial=2 timeline=7 node=c from=1@0/1000 sync=c:0"
	stale.Remember(func(m *assembly.ActionState) { m.Restarted = 0 })
	require.NoError(t, monitor(held))

	stale.Down(t, pg.Fast)
	require.NoError(t, stale.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		return stale.SQL(t, "SELECT received_tli FROM pg_stat_wal_receiver WHERE status = 'streaming'") == "3"
	}, time.Minute, timing.PollInterval)
}
