//go:build realpg

package standby_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// A primary that only this node cannot reach keeps acknowledging commits, so the node does not vote. If Pacemaker has
// promoted no node, a leftover score proves nothing. The vote is withdrawn when there is a primary again.
func TestRealVotesBesideAPrimaryThatCannotBeReached(t *testing.T) {
	a := agenttest.RealAgent(t, "primary_conninfo = 'host=/nowhere'\n")
	a.Req.Request = agenttest.RecurringMonitor()
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ScoreOf["c"], cluster.ClusterState.Instances = 1001,
		[]crm.Instance{{Resource: a.Req.Instance, Node: "c", Role: crm.RolePromoted}}
	vote := "b " + a.Req.Attribute("lsn_location")
	for range 2 * standby.Unreachable.Monitors {
		require.NoError(t, a.Standby.Check(t.Context(), query.Status{InRecovery: true}))
		require.NotContains(t, cluster.Attributes, vote)
	}
	require.Contains(t, cluster.Status["b"], "does not stream: /nowhere")

	cluster.ClusterState.Instances = nil
	require.NoError(t, a.Standby.Check(t.Context(), query.Status{InRecovery: true}))
	require.Contains(t, cluster.Attributes, vote)

	require.NoError(t, a.Standby.Check(t.Context(), query.Status{
		InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 1},
	}))
	require.NotContains(t, cluster.Attributes, vote)
	require.NotContains(t, cluster.Attributes, "b ballot-pgsqld")
}

// A standby that is refused does not get the primary's history. The record has enough of it.
func TestRealDivergenceBehindARefusal(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_retrieve_retry_interval = '1min'\n")
	a.NeedsReload(t)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" port=5432 user=unknown'\n")
	require.NoError(t, a.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		up, err := a.DB.AskPrimary(t.Context())
		return err == nil && strings.HasPrefix(up.Refusal, "Peer authentication failed")
	}, time.Minute, timing.PollInterval)
	position, err := a.DB.WALPosition(t.Context())
	require.NoError(t, err)
	held := position.End.LSN
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ScoreOf["c"] = 1001
	a.Req.Request = agenttest.RecurringMonitor()
	for range timing.Settled.Monitors + 1 {
		require.NoError(t, a.Standby.Check(t.Context(), query.Status{InRecovery: true}))
	}
	require.Contains(t, cluster.Status["b"], "does not stream: Peer authentication failed", "it has not diverged yet")

	cluster.Record = fmt.Sprintf("serial=2 timeline=2 node=c from=1@%s sync=c:0", held-96)
	cluster.ScoreOf["b"] = 1000 // it has voted, and is given time to connect
	a.Req.Notify.Promoted = []string{"c"}
	require.ErrorContains(t, a.Divergence.RefuseAfterStart(t.Context()), "diverged: left timeline 1 at ")
	require.Equal(t, election.ScoreNotConnected, cluster.ScoreOf["b"])

	cluster.PromotedNodes = []string{"c"}
	require.ErrorContains(t, a.Standby.Check(t.Context(), query.Status{InRecovery: true}),
		"diverged: left timeline 1 at ")
}
