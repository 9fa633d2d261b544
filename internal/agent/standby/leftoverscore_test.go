package standby_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// The primary b goes into standby mode before it has scored a and c, and keeps its own score. Pacemaker promotes no
// node, so the standbys need not wait until they doubt all scores.
func TestTheScoreOfAStoppedPrimaryIsSoonDoubted(t *testing.T) {
	a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=1 timeline=1 node=b sync=b:1:a,c", nil)
	scores := map[string]int{"b": election.ScorePrimary}
	assert.False(t, a.Standby.ScoresAreLeftOver(t.Context(), scores, false), "b is still promoted")

	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) {
		s.Nodes[1].Standby, s.Instances = true, []crm.Instance{s.Instances[0], s.Instances[2]}
	})
	assert.True(t, a.Standby.ScoresAreLeftOver(t.Context(), scores, false))

	scores["c"] = election.ScoreBest
	assert.False(t, a.Standby.ScoresAreLeftOver(t.Context(), scores, false), "Pacemaker is about to promote c")
}
