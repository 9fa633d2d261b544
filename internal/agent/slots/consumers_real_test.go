//go:build realpg

package slots_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRealASlotGetsFailoverOnce(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\nwal_level = logical\n")
	a := s.a
	if a.SQL(t, "SELECT current_setting('server_version_num')::int < 170000") == "t" {
		t.Skip("PostgreSQL copies slots from 17 on")
	}
	a.SQL(t, "ALTER SYSTEM SET sync_replication_slots = on")
	a.SQL(t, "SELECT pg_reload_conf()")
	a.Conf.LogicalFailover = true
	failoverAfterMonitor := func() string {
		time.Sleep(1100 * time.Millisecond)
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		a.Consumers.MonitorPrimary(t.Context(), status)
		return a.SQL(t, "SELECT failover FROM pg_replication_slots WHERE slot_name = '1st'")
	}
	a.SQL(t, "SELECT pg_create_logical_replication_slot('1st', 'pgoutput')")
	require.Equal(t, "t", failoverAfterMonitor())

	a.Run(t, "psql", "-d", "dbname=postgres replication=database", "-c",
		`ALTER_REPLICATION_SLOT "1st" (FAILOVER false)`)
	require.Equal(t, "f", failoverAfterMonitor())
}
