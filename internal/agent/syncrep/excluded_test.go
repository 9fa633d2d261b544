package syncrep_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
)

// The CIB would say otherwise. But clients may be waiting for the change, so the primary goes by what it has read last.
func TestAnExcludedStandbyLeavesTheList(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{"a keeps-list-pgsqld": "yes", "c keeps-list-pgsqld": "yes"})
	a.UseRequest(agenttest.PromotedMonitor())
	a.Conf.Sync, cluster.ClusterState = metadata.SyncStrict, agenttest.ThreeNodes(func(*crm.State) {})
	a.Remember(func(m *assembly.ActionState) { m.Topology = topology.Topology{{Name: "c", NoSync: true}} })
	have := election.Rule{Primary: "b", Need: 1, Of: []string{"a", "c"}}
	want, err := a.List.WantedRule(t.Context(), "b", query.Status{Standbys: standbys(1, "a", "c")}, nil, have, nil)
	require.NoError(t, err)
	assert.Equal(t, []string{"a"}, want.Of)
}
