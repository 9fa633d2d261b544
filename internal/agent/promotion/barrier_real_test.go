//go:build realpg

package promotion_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// From PostgreSQL 19 on, a promotion waits for every process of the server, even for one whose client has died with the
// old primary.
func TestRealPromotionDoesNotWaitForAClient(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	waitsFor := func(event string) bool {
		return a.SQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = '"+event+"'") == "1"
	}
	a.SQLInBackground(t, "SELECT pg_sleep(100)")
	a.SQLInBackground(t, `\copy (SELECT repeat('x', 1000000) FROM generate_series(1, 100)) TO PROGRAM 'sleep 100'`)
	require.Eventually(t, func() bool {
		return waitsFor("PgSleep") && waitsFor("ClientWrite")
	}, time.Minute, timing.PollInterval)
	promotesInTime(a, t)
	require.True(t, waitsFor("PgSleep"), "other queries go on")
}

// It also waits for the archiver, which a standby has with archive_mode=always.
func TestRealPromotionDoesNotWaitForTheArchiver(t *testing.T) {
	a := agenttest.RealAgent(t, "archive_mode = always\narchive_command = 'false'\n")
	a.Promoted(t) // the history file is to be archived
	a.Down(t, pg.Immediate)
	a.Configure(t, "archive_command = 'sleep 100'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		workers, _ := a.DB.Workers()
		for _, w := range workers {
			if w.Kind == pg.Archiver && len(w.Programs) > 0 {
				return true
			}
		}
		return false
	}, time.Minute, timing.PollInterval)
	promotesInTime(a, t)
}

// The replay of DROP DATABASE waits for every process, too.
func TestRealOnlyAClientThatDoesNotReadIsEndedAtABarrier(t *testing.T) {
	primary, a := agenttest.StreamingPair(t, "")
	if a.SQL(t, "SELECT current_setting('server_version_num')::int < 150000") == "t" {
		t.Skip("DROP DATABASE has a barrier since PostgreSQL 15")
	}
	const waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = "
	primary.SQL(t, "CREATE DATABASE dropped")
	reader := a.Session(t, "BEGIN")
	a.SQLInBackground(t, `\copy (SELECT repeat('x', 1000000) FROM generate_series(1, 100)) TO PROGRAM 'sleep 100'`)
	a.AwaitSQL(t, waiting+"'ClientWrite'", "1")
	primary.SQLInBackground(t, "DROP DATABASE dropped")
	a.AwaitSQL(t, waiting+"'ProcSignalBarrier'", "1")

	ended, err := a.DB.ClearReplay(t.Context(), func() bool { return true })
	require.NoError(t, err)
	require.Equal(t, 1, ended)
	a.AwaitSQL(t, "SELECT count(*) FROM pg_database WHERE datname = 'dropped'", "0")
	require.True(t, reader())
}
