//go:build realpg

package agent

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// patientRoute is an instance whose route is read and written however slow the machine is.
type patientRoute struct{ system.Postgres }

func (p patientRoute) Route(ctx context.Context) (pg.Route, error) {
	return p.Postgres.Route(context.WithoutCancel(ctx))
}

func (p patientRoute) SetRoute(ctx context.Context, r pg.Route) error {
	return p.Postgres.SetRoute(context.WithoutCancel(ctx), r)
}

// A start compares the node's WAL only with that of the primary.
func TestRealAStartLeadsToThePrimary(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.NeedsReload(t)
	a.DB = patientRoute{a.DB}
	a.Wire()
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+"/primary'\n")
	for _, route := range []pg.Route{{Upstream: a.Conf.Host + "/upstream"}, {Primary: a.Conf.Host + "/site"}} {
		a.Down(t, pg.Fast)
		require.NoError(t, a.DB.SetRoute(t.Context(), route))
		_, err := actionsOn(a.Parts).startStopped(t.Context())
		require.NoError(t, err)
		require.NotContains(t, a.SQL(t, "SHOW primary_conninfo"), route.Upstream+route.Primary)
	}
}
