//go:build realpg

package diverge_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

func TestRealAStartAtAStandbySiteComparesItsWAL(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	old.CRM.(*agenttest.FakeCluster).PromotedNodes, old.Conf.RemotePrimary = nil, primary.Conf.Host
	require.ErrorContains(t, old.Divergence.RefuseBeforeStart(t.Context()), "diverged: left timeline ")
}
