package peers

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
)

// Ranked returns s with the nodes that may not be the primary, and with the priorities.
func Ranked(s election.Setup, t topology.Topology) election.Setup {
	s.NeverPrimary, s.Priority = t.NeverPrimary(), t.Priorities()
	return s
}

// MayBePrimary reports whether this node may be promoted. Pacemaker is asked only if the last monitors have found
// otherwise.
func (r *TopologyReader) MayBePrimary(ctx context.Context, self string) bool {
	if r.Last().Node(self).MayBePrimary() {
		return true
	}
	t, _ := r.Read(ctx) // after an error, what was read last
	return t.Node(self).MayBePrimary()
}

// ForElection is Recent within a third of the time that is left. It reads anew if a node may not be the primary, since
// that may be over.
func (r *TopologyReader) ForElection(ctx context.Context) (topology.Topology, error) {
	ctx, cancel := timing.Part(ctx, 1.0/3)
	defer cancel()
	if len(r.Last().NeverPrimary()) > 0 {
		return r.Read(ctx)
	}
	return r.Recent(ctx)
}
