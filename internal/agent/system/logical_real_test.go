//go:build realpg

package system_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

// The virtual IP is still on the former primary, which would find its own slots there, and drop them.
func TestRealLogicalSlotsAreAskedOfAPrimaryOnly(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" user=postgres'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	_, err := a.DB.PrimarySlots(t.Context())
	require.ErrorContains(t, err, "leads to a standby")
}
