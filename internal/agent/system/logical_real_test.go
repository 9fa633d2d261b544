//go:build realpg

package system_test

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/logical"
)

func TestRealFilesShowWhatSQLShowsOfTheSlots(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.SQL(t, "SELECT pg_create_physical_replication_slot('pgsqlms_b')")
	found, err := a.DB.ConfiguredSlots(t.Context())
	require.NoError(t, err)
	require.Equal(t, a.SQL(t, "SHOW server_version_num"), strconv.Itoa(found.Version))
	_, exists := found.Slot("pgsqlms_b")
	require.Equal(t, found.Supported(), exists)
}

func TestRealFilesAndSQLShowWhoseTheSettingIs(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_level = logical\n")
	if a.Before13(t) {
		t.Skip("PostgreSQL 12 has no max_slot_wal_keep_size")
	}
	a.SQL(t, "ALTER SYSTEM SET max_slot_wal_keep_size = '1GB'")
	a.Promoted(t)
	status, err := a.Server.Status(t.Context())
	require.NoError(t, err)
	conn, err := a.DB.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	found, err := conn.LogicalSlots(t.Context())
	require.NoError(t, err)
	require.Equal(t, found.Supported(), status.MayCopySlots)
	if !found.Supported() {
		return
	}
	a.SQL(t, "SELECT pg_create_physical_replication_slot('b')")
	a.SQL(t, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)")
	require.NoError(t, conn.ChangeSetting(t.Context(), logical.Setting, "b"))
	for _, own := range []bool{true, false} {
		for _, read := range []func(context.Context) (logical.State, error){conn.LogicalSlots, a.DB.ConfiguredSlots} {
			found, err = read(t.Context())
			require.NoError(t, err)
			require.Equal(t, own, found.IsAdministrators())
			require.True(t, found.HasFailoverSlot() && !found.NoLimit)
		}
		require.NoError(t, conn.ChangeSetting(t.Context(), logical.MarkName, "|a|b|"))
	}
	require.NoError(t, a.DB.ChangeSetting(t.Context(), logical.MarkName, "|b|"))
}

// The virtual IP is still on the former primary, which would find its own slots there, and drop them.
func TestRealLogicalSlotsAreAskedOfAPrimaryOnly(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" user=postgres'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	_, err := a.DB.PrimarySlots(t.Context())
	require.ErrorContains(t, err, "leads to a standby")
}
