//go:build realpg

package system_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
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

// The virtual IP is still on the former primary, which would find its own slots there, and drop them.
func TestRealLogicalSlotsAreAskedOfAPrimaryOnly(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" user=postgres'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	_, err := a.DB.PrimarySlots(t.Context())
	require.ErrorContains(t, err, "leads to a standby")
}
