//go:build realpg

package slots_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// The primary keeps for a cascading standby what that has not replayed, and no more.
func TestRealSlotOfACascadingStandby(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	s.check(s.a, s.b, s.c)
	require.NoError(t, s.c.DB.SetRoute(t.Context(), pg.Route{Upstream: s.b.Conf.Host}))
	require.Eventually(t, func() bool {
		const active = "SELECT active FROM pg_replication_slots WHERE slot_name = 'pgsqlms_c'"
		return s.b.SQL(t, active) == "t" && s.a.SQL(t, active) == "f"
	}, time.Minute, timing.PollInterval, "c streams by its slot on b")

	s.write()
	written := s.a.SQL(t, "SELECT pg_current_wal_lsn()")
	require.Eventually(t, func() bool {
		return s.c.SQL(t, "SELECT pg_last_wal_replay_lsn() >= '"+written+"'") == "t"
	}, time.Minute, timing.PollInterval)
	s.check(s.c, s.a)
	reached := s.restartLSN(s.a, "c")
	require.False(t, s.before(reached, written), "found the slot at %s, expected %s", reached, written)

	s.c.Down(t, pg.Fast)
	s.write()
	s.check(s.a)
	require.Equal(t, reached, s.restartLSN(s.a, "c"))
}
