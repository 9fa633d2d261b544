//go:build realpg

package slots_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

// Nothing advances a slot at a standby site, so it would keep WAL for ever.
func TestRealAStandbySiteDropsTheAgentsSlots(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.UseRequest(agenttest.RecurringMonitor())
	a.Conf.Slots, a.Conf.PermanentSlots = true, []string{"barman"}
	a.SQL(t, "SELECT pg_create_physical_replication_slot(name, true) FROM "+
		"unnest('{barman,by_hand,pgsqlms_c}'::name[]) AS name")
	slotsAfterAMonitor := func() string {
		a.Slots.MakeDue()
		a.Slots.MonitorStandby(t.Context(), query.Status{})
		require.NoError(t, a.Slots.CheckNow(t.Context(), query.Status{InRecovery: true}))
		return a.SQL(t, "SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots")
	}
	require.Equal(t, "barman by_hand pgsqlms_c", slotsAfterAMonitor())

	right := *a.Conf
	a.Conf.PermanentSlots = nil
	a.Conf.Wrong = []parameters.Wrong{{Name: metadata.PermanentSlots}}
	require.Equal(t, "barman by_hand pgsqlms_c", slotsAfterAMonitor(), "a misspelled parameter drops nothing")

	*a.Conf = right
	a.Conf.RemotePrimary = "far"
	monitorUntilChecked(t, a, query.Status{InRecovery: true})
	require.Equal(t, "by_hand", slotsAfterAMonitor())
}
