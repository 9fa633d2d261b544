package score

import (
	"context"

	"pgsqlms/internal/agent/timing"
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
