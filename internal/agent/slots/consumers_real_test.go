//go:build realpg

package slots_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/resource/topology"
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

// A subscription of the same server stands for one elsewhere. It must then use a slot that exists.
func TestRealARunningSubscriptionGetsFailover(t *testing.T) {
	a := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\nwal_level = logical\n").a
	a.Since(t, 17, "PostgreSQL copies slots")
	a.Conf.LogicalFailover = true
	a.SQL(t, "CREATE TABLE orders (id int); CREATE PUBLICATION orders FOR TABLE orders")
	a.SQL(t, "CREATE DATABASE warehouse")
	a.SQL(t, "SELECT pg_create_logical_replication_slot('orders', 'pgoutput')")
	a.Run(t, "psql", "-d", "warehouse", "-c", "CREATE TABLE orders (id int)", "-c", "CREATE SUBSCRIPTION orders "+
		"CONNECTION 'host="+a.Conf.Host+" dbname=postgres' PUBLICATION orders WITH (create_slot = false)")
	streams := "SELECT failover FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid " +
		"WHERE slot_name = 'orders' AND state = 'streaming'"
	a.AwaitSQL(t, streams, "f")

	for range 2 { // the first one turns sync_replication_slots on
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		a.Consumers.MonitorPrimary(t.Context(), status)
		a.AwaitSQL(t, "SHOW sync_replication_slots", "on")
	}
	a.AwaitSQL(t, streams, "t")
}

func TestRealSlotsAreCopiedWhileThereIsOne(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\nwal_level = logical\n")
	s.a.Since(t, 17, "PostgreSQL copies slots")
	expect := func(i agenttest.RealInstance, missing int, want string) {
		t.Helper()
		i.Conf.LogicalFailover = true
		i.Remember(func(m *assembly.ActionState) {
			m.ConsumersCheckedAt, m.TopologyReadAt, m.TopologyFailedAt = time.Time{}, time.Time{}, time.Now()
			m.Topology = topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}}
			m.Topology[1].Flaws[topology.MissingSlot], m.Topology[2].Flaws[topology.MissingSlot] = missing, missing
		})
		status, err := i.Server.Status(t.Context())
		require.NoError(t, err)
		if status.InRecovery {
			i.Consumers.MonitorStandby(t.Context(), status)
		} else {
			i.Consumers.MonitorPrimary(t.Context(), status)
		}
		i.AwaitSQL(t, "SELECT current_setting('hot_standby_feedback') || ' ' || "+
			"current_setting('sync_replication_slots')", want)
	}
	expect(s.a, 0, "off off")
	expect(s.b, 0, "off off")
	s.a.SQL(t, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
	expect(s.a, 0, "on on")
	expect(s.b, 1, "on on")
	expect(s.c, 1, "on on")

	s.c.Configure(t, "hot_standby_feedback = off\n")
	expect(s.c, 1, "off off")
	expect(s.c, 1, "off off")

	s.a.SQL(t, "SELECT pg_drop_replication_slot('cdc')")
	expect(s.a, 0, "off off")
	s.b.SQL(t, "ALTER SYSTEM SET hot_standby_feedback = on")
	expect(s.b, 0, "on off")
}
