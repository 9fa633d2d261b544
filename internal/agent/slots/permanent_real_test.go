//go:build realpg

package slots_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
)

// monitorUntilChecked runs monitors until one has checked the permanent slots to the end. A slow machine may need more
// than one.
func monitorUntilChecked(t *testing.T, i agenttest.RealInstance, status query.Status) {
	require.Eventually(t, func() bool {
		if i.Slots.MakeDue(); status.InRecovery {
			i.Slots.MonitorStandby(t.Context(), query.Status{})
		} else {
			i.Slots.MonitorPrimary(t.Context(), status)
		}
		return !i.Remembered().Permanent.CheckSoon
	}, time.Minute, timing.ConnectInterval)
}

// A permanent slot is on every node without the parameter slots, and goes as far as on the primary. Only the standbys
// drop it.
func TestRealPermanentSlots(t *testing.T) {
	s := newSlotCluster(t, "")
	monitor := func(names ...string) {
		for _, i := range []agenttest.RealInstance{s.a, s.b, s.c} {
			i.Conf.Slots, i.Conf.PermanentSlots = false, names
			status, err := i.Server.Status(t.Context())
			require.NoError(t, err)
			monitorUntilChecked(t, i, status)
		}
	}
	at := func(i agenttest.RealInstance) string {
		return i.SQL(t, "SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'barman'")
	}
	s.b.SQL(t, "SELECT pg_create_physical_replication_slot('by_hand')")
	s.c.SQL(t, "SELECT pg_create_physical_replication_slot('barman')") // never used, so it cannot be advanced
	monitor("barman")
	require.Equal(t, []string{"barman", "barman by_hand", "barman"}, []string{s.slots(s.a), s.slots(s.b), s.slots(s.c)})

	s.write()
	consumed := s.a.SQL(t, "SELECT end_lsn FROM pg_replication_slot_advance('barman', pg_current_wal_flush_lsn())")
	s.write()
	s.stream(s.b, s.c)
	monitor("barman")
	require.Equal(t, []string{consumed, consumed, consumed}, []string{at(s.a), at(s.b), at(s.c)})

	monitor()
	require.Equal(t, []string{"barman", "by_hand", ""}, []string{s.slots(s.a), s.slots(s.b), s.slots(s.c)})
}
