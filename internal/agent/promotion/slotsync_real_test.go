//go:build realpg

package promotion_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// The primary stops answering while logical slots are synchronized from it. PostgreSQL 17.9 and 18.3 would wait for its
// answer.
func TestRealPromotionDoesNotWaitForSlotSync(t *testing.T) {
	for waiter, start := range map[string]func(agenttest.RealInstance, *testing.T){
		"slotsync worker": syncsByWorker, "client backend": syncsBySession,
	} {
		t.Run(waiter, func(t *testing.T) {
			a := agenttest.RealAgent(t, "wal_level = logical\nhot_standby_feedback = on\nprimary_slot_name = 'b'\n")
			a.Since(t, query.SlotSyncMajor, "logical slots are copied")
			a.Promoted(t) // from 19 on, slots are copied only if the WAL says that logical decoding is on
			a.Down(t, pg.Fast)
			start(a, t)
			require.Eventually(t, func() bool {
				return a.SQL(t, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = '"+waiter+
					"' AND wait_event LIKE 'Libpqwalreceiver%'") == "1"
			}, time.Minute, timing.PollInterval)

			promotesInTime(a, t)
		})
	}
}

func promotesInTime(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	conn, err := a.DB.Connect(ctx)
	require.NoError(t, err)
	attempt := &promotion.Attempt{Conn: conn}
	defer attempt.Close()
	require.NoError(t, a.Promoter.Order(ctx, attempt))
	require.NoError(t, a.Promoter.AwaitWrites(ctx, attempt))
}

// syncsByWorker starts a standby whose primary accepts connections and never answers.
func syncsByWorker(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	socket := filepath.Join(a.Conf.Host, ".s.PGSQL.5433")
	silent, err := net.Listen("unix", socket)
	require.NoError(t, err)
	t.Cleanup(func() { silent.Close() })
	require.NoError(t, os.Chmod(socket, 0o777))
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" port=5433 dbname=postgres'\nsync_replication_slots = on\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
}

// syncsBySession leaves a session in pg_sync_replication_slots(). Its query on the primary waits for a lock.
func syncsBySession(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	primary := a.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	primary.SQLInBackground(t, "SET allow_system_table_mods = on; ALTER VIEW pg_replication_slots SET "+
		"(security_barrier); SELECT pg_sleep(100)")
	require.Eventually(t, func() bool {
		return primary.SQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
	}, time.Minute, timing.PollInterval)
	a.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 dbname=postgres'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.SQLInBackground(t, "SELECT pg_sync_replication_slots()")
	require.Eventually(t, func() bool {
		return primary.SQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") == "1"
	}, time.Minute, timing.PollInterval)
}
