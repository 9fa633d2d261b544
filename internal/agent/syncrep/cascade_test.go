package syncrep_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
)

func TestACascadingStandbyLeavesAListThatHasOneToSpare(t *testing.T) {
	a := agenttest.EverySecond("10000")
	a.Remember(func(m *assembly.ActionState) {
		m.TopologyCIBSaved, _ = a.Host.CIBSaved()
		m.Topology, m.TopologyReadAt = topology.Topology{{Name: "x", Upstream: "a"}, {Name: "y", Upstream: "b"}},
			time.Now()
	})
	have := election.Rule{Primary: "b", Need: 1, Of: []string{"a", "c", "x", "y", "z"}}
	assert.Equal(t, []string{"x"}, a.List.Cascading(t.Context(), have, "a", "c"))
	assert.Empty(t, a.List.Cascading(t.Context(), have, "a"), "it is the reserve")
	assert.Empty(t, a.List.Cascading(t.Context(), have, "a", "c", "x"), "it streams from the primary")
}
