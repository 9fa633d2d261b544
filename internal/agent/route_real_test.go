//go:build realpg

package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

// A start compares the node's WAL only with that of the primary.
func TestRealAStartLeadsToThePrimary(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.NeedsReload(t)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+"/primary'\n")
	for _, route := range []pg.Route{{Upstream: a.Conf.Host + "/upstream"}, {Primary: a.Conf.Host + "/site"}} {
		a.Down(t, pg.Fast)
		require.NoError(t, a.DB.SetRoute(t.Context(), route))
		_, err := actionsOn(a.Parts).startStopped(t.Context())
		require.NoError(t, err)
		require.NotContains(t, a.SQL(t, "SHOW primary_conninfo"), route.Upstream+route.Primary)
	}
}
