//go:build realpg

package diverge_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
)

// patient is an instance that waits for the primary's answer however slow the machine is.
type patient struct{ system.Postgres }

func (p patient) AskPrimaryOffline(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error) {
	return p.Postgres.AskPrimaryOffline(context.WithoutCancel(ctx), held)
}

func TestRealAStartAtAStandbySiteComparesItsWAL(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	old.Cluster.(*agenttest.FakeCluster).PromotedNodes, old.Conf.RemotePrimary = nil, primary.Conf.Host
	old.DB = patient{old.DB}
	old.Wire()
	require.ErrorContains(t, old.Divergence.RefuseBeforeStart(t.Context()), "diverged: left timeline ")
}
