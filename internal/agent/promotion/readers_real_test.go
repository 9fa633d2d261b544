//go:build realpg

package promotion_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/pg"
)

func TestRealPromotionDoesNotWaitForReaders(t *testing.T) {
	for name, c := range map[string]struct {
		conflict agenttest.Conflict
		settings string
	}{
		"lock":          {agenttest.LockConflict, ""},
		"snapshot":      {agenttest.SnapshotConflict, ""},
		"pin":           {agenttest.PinConflict, ""},
		"default-delay": {agenttest.LockConflict, "max_standby_streaming_delay = 30s\nmax_standby_archive_delay = 30s\n"},
		"no-titles":     {agenttest.LockConflict, "update_process_title = off\n"},
	} {
		t.Run(name, func(t *testing.T) {
			primary, a := agenttest.StreamingPair(t, c.settings)
			idle := a.Session(t, "SELECT 1")
			own := a.Session(t, "SET application_name = pgsqlms; BEGIN")
			reader := a.Block(t, primary, c.conflict)
			waits, err := pg.New(a.Conf.Instance()).Waits(t.Context())
			require.NoError(t, err)
			if name != "snapshot" || !a.Before13(t) {
				require.Len(t, waits.Queries, 1)
				assert.Equal(t, "report", waits.Queries[0].Name)
			}
			primary.Down(t, pg.Immediate)

			promotesInTime(a, t)
			a.SQL(t, "DROP TABLE last")
			assert.False(t, reader())
			assert.True(t, idle(), "a session outside a transaction holds nothing")
			assert.True(t, own())
		})
	}
}

func TestRealPromotionEndsNoReaderWithoutAConflict(t *testing.T) {
	primary, a := agenttest.StreamingPair(t, "restore_command = 'sleep 0.3; exit 1'\n")
	reader := a.Session(t, agenttest.LockConflict.Read)
	waits, err := pg.New(a.Conf.Instance()).Waits(t.Context())
	require.NoError(t, err)
	assert.Empty(t, waits.Queries)
	primary.Down(t, pg.Immediate)
	promotesInTime(a, t)
	assert.True(t, reader())
}

// Each of many changes may meet a new reader.
func TestRealPromotionDoesNotWaitForReadersThatReconnect(t *testing.T) {
	primary, a := agenttest.StreamingPair(t, "")
	a.Block(t, primary, agenttest.LockConflict)
	for range 3 {
		a.ReadAgainAndAgain(t, agenttest.LockConflict.Read)
	}
	primary.SQL(t, strings.Repeat("BEGIN; TRUNCATE t; INSERT INTO t SELECT generate_series(1, 5000); COMMIT;", 100))
	primary.Down(t, pg.Fast)
	promotesInTime(a, t)
}

// The conflict lasts, because the lock belongs to a session of this program.
func TestRealAReaderThatReconnectsIsEndedAgain(t *testing.T) {
	primary, a := agenttest.StreamingPair(t, "")
	own := agenttest.LockConflict
	own.Read = "SET application_name = pgsqlms; " + own.Read
	a.Block(t, primary, own)
	a.ReadAgainAndAgain(t, "BEGIN")
	ended, err := a.DB.ClearReplay(t.Context(), func() bool { return true })
	require.NoError(t, err)
	assert.Greater(t, ended, 1)
}

func TestRealPromotionDoesNotWaitForReadersThatKeepTheAgentOut(t *testing.T) {
	for name, block := range map[string]func(*testing.T, agenttest.RealInstance, agenttest.RealInstance){
		"catalog": func(t *testing.T, primary, a agenttest.RealInstance) {
			a.Block(t, primary, agenttest.CatalogConflict)
		},
		"slots": func(t *testing.T, primary, a agenttest.RealInstance) {
			a.Block(t, primary, agenttest.LockConflict)
			a.AwaitSQL(t, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'", "2")
			for range 99 {
				a.Session(t, "BEGIN")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			primary, a := agenttest.StreamingPair(t, "max_connections = 100\n")
			block(t, primary, a)
			primary.Down(t, pg.Immediate)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			require.Eventually(t, func() bool {
				r, err := a.DB.Recovery()
				return err == nil && !r.Receiver
			}, time.Minute, 10*time.Millisecond)
			_, err := a.DB.HaltReceiver(ctx) // as the vote does
			require.NoError(t, err)
			conn, _, err := a.Promoter.Connect(ctx)
			require.NoError(t, err)
			conn.Close()
			promotesInTime(a, t)
		})
	}
}

// PostgreSQL cancels the agent's query, too, once max_standby_streaming_delay is used up.
func TestRealPromotionOutlivesItsSession(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	conn, err := a.DB.Connect(t.Context())
	require.NoError(t, err)
	attempt := &promotion.Attempt{Conn: conn, Before: 1}
	defer attempt.Close()
	const others = " FROM pg_stat_activity WHERE application_name = 'pgsqlms'"
	a.SQL(t, "SELECT pg_terminate_backend(pid)"+others)
	a.AwaitSQL(t, "SELECT count(*)"+others, "0")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, a.Promoter.Order(ctx, attempt))
	require.NoError(t, a.Promoter.AwaitWrites(ctx, attempt))
	a.SQL(t, "CREATE TABLE t ()")
}
