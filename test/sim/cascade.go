package sim

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/test/sim/machine"
)

// randomUpstreams gives some nodes of some clusters an upstream. That makes chains, and now and then a cycle.
func randomUpstreams(r *machine.Rand, s Setup) (upstreams []string) {
	if s.Nodes < 3 || !r.Chance(0.3) {
		return nil
	}
	names, sure := s.nodeNames(), r.IntN(s.Nodes)
	for i := range names {
		upstream := ""
		if i == sure || r.Chance(0.3) {
			upstream = names[(i+1+r.IntN(s.Nodes-1))%s.Nodes]
		}
		upstreams = append(upstreams, upstream)
	}
	return upstreams
}

// startCascades sets the upstreams in a cluster that runs, and waits until the standbys use them.
func (c *cluster) startCascades() {
	if len(c.plan.Setup.Upstreams) == 0 || c.result.Violation != nil {
		return
	}
	for i, upstream := range c.plan.Setup.Upstreams {
		c.pacemaker.SetPermanent(c.console(), c.nodes[i].Node, topology.Upstream.Of(c.resource), upstream)
	}
	if limit := c.atLeastMonitors(startWait, 6); !c.pollUntil(limit, func() bool {
		return c.allStream() && c.allCascade()
	}) {
		c.violate(NotRecovered, "the standbys have not taken their upstreams within %s: %s", limit, c.describe())
	}
}

// upstreamOf returns the node that the administrator wants a standby to stream from; nil without one, and in a cycle.
// A node that only votes streams from none, so no cycle passes through it.
func (c *cluster) upstreamOf(n *node) *machine.Node {
	upstreams := c.plan.Setup.Upstreams
	if len(upstreams) == 0 {
		return nil
	}
	next := n.Node
	for range upstreams {
		if next = c.world.Node(upstreams[next.Index]); next == nil || c.onlyVotes(c.of(next)) {
			break
		} else if next == n.Node {
			return nil
		}
	}
	return c.world.Node(upstreams[n.Index])
}

// streamsFrom reports whether a node gets the WAL of source, directly or by way of the upstreams that the administrator
// has named.
func (c *cluster) streamsFrom(n, source *node) bool {
	from := n.server.streamsFrom()
	return from == source.Node || from != nil && from == c.upstreamOf(n) && c.streamsFrom(c.of(from), source)
}

// allCascade reports whether each standby that has an upstream streams from it. If commits wait for several standbys,
// it may not.
func (c *cluster) allCascade() bool {
	s, primary := c.plan.Setup, c.primary()
	if list, _ := election.ParseSyncSpec(s.List + s.SyncStandbys); list.Need > 1 {
		return true
	}
	return !slices.ContainsFunc(c.nodes, func(n *node) bool {
		upstream := c.upstreamOf(n)
		return n != primary && upstream != nil && n.server.streamsFrom() != upstream &&
			c.mustCascade(n, c.of(upstream), primary)
	})
}

// mustCascade reports whether a standby's upstream has data, and commits can do without the standby: an ordinary one
// stands in, which is that upstream or has none.
func (c *cluster) mustCascade(n, upstream, primary *node) bool {
	s := c.plan.Setup
	if c.onlyVotes(n) || c.onlyVotes(upstream) {
		return false
	}
	return !s.synchronous() || upstream == primary || s.Unequal == Unequal{} ||
		slices.ContainsFunc(c.others(n), func(other *node) bool {
			theirs := c.upstreamOf(other)
			return other != primary && !c.onlyVotes(other) && !c.isDelayed(other) && other.Name != s.Unequal.NoSync &&
				(other == upstream || theirs == nil || theirs == primary.Node)
		})
}
