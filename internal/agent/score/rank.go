package score

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
)

// AnyCandidate reports whether Pacemaker can promote a node by these scores. It reads the topology only if a score
// allows that.
func (sc *Scorer) AnyCandidate(ctx context.Context, scores map[string]int) bool {
	if !AnyPromotable(scores) {
		return false
	}
	ctx, cancel := timing.Part(ctx, 1.0/3)
	defer cancel()
	t, _ := sc.Nodes.Recent(ctx) // after an error, what was read last
	return t.AnyCandidate(scores)
}

// HealthyRanks returns the topology without the priorities of nodes that lagged, did not stream, or were refused.
func HealthyRanks(t topology.Topology, scores map[string]int) (kept topology.Topology) {
	for _, n := range t {
		if election.Lagged(scores[n.Name]) {
			n.Priority = min(n.Priority, 0)
		}
		kept = append(kept, n)
	}
	return kept
}
