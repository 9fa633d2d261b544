package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/test/sim/machine"
)

// Ranks says which nodes the administrator prefers as the primary, and which never.
type Ranks struct {
	Banned   []string       `json:",omitempty"` // from the promoted role; not the first primary
	Priority map[string]int `json:",omitempty"`
}

// neverPrimaryID begins the ids of the constraints of Banned.
const neverPrimaryID = "never-primary-"

func (r Ranks) describe() (parts []string) {
	for _, name := range r.Banned {
		parts = append(parts, name+" is never the primary")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Priority)) {
		parts = append(parts, fmt.Sprintf("%s has priority %d", name, r.Priority[name]))
	}
	return parts
}

// drawRanks gives some clusters such nodes. Two nodes are left that may be the primary.
func (s *Setup) drawRanks(r *machine.Rand) {
	left := slices.DeleteFunc(s.nodeNames(), func(name string) bool {
		return name == s.Unequal.Delayed || name == s.Unequal.Voter
	})
	for len(left) > 2 && r.Chance(0.3) {
		i := 1 + r.IntN(len(left)-1)
		s.Ranks.Banned = append(s.Ranks.Banned, left[i])
		left = slices.Delete(left, i, i+1)
	}
	if r.Chance(0.3) {
		s.Ranks.Priority = map[string]int{}
		for _, name := range s.nodeNames() {
			s.Ranks.Priority[name] = machine.Pick(r, -1, 0, 0, 1, 2)
		}
	}
}

func (c *cluster) declareRanks() {
	r := c.plan.Setup.Ranks
	for _, name := range r.Banned {
		c.pacemaker.DeclareNeverPrimary(neverPrimaryID+name, name)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Priority)) {
		c.pacemaker.DeclareAttribute(name, topology.Priority.Of(c.resource), strconv.Itoa(r.Priority[name]))
	}
}

func (c *cluster) isBanned(n *node) bool { return slices.Contains(c.plan.Setup.Ranks.Banned, n.Name) }

func (c *cluster) mayBePrimary(n *node) bool {
	return !c.isBanned(n) && !c.isDelayed(n) && !c.onlyVotes(n)
}

// awaitsEligibleNode reports whether a status says that the election waits, and no node runs that may be the primary,
// has not diverged, and can get every commit.
func (c *cluster) awaitsEligibleNode() bool {
	dc, last := c.pacemaker.DC(), c.lastPrimary()
	eligible := func(n *node) bool {
		return c.mayBePrimary(n) && n.server.answers() && !c.haveForked(n, last) && !c.isNamedAsDiverged(n) &&
			!c.needsRemovedWAL(n)
	}
	return dc != nil && !slices.ContainsFunc(c.nodes, eligible) &&
		slices.ContainsFunc(c.nodes, func(n *node) bool {
			return election.StatusCodeOf(c.pacemaker.Status(dc, n.Node)) == election.StatusWaits
		})
}

// needsRemovedWAL reports whether a node lacks commits, and each running node that has them has removed WAL that lies
// before them.
func (c *cluster) needsRemovedWAL(n *node) bool {
	sources := slices.DeleteFunc(c.others(n), func(from *node) bool {
		return !from.server.answers() || !c.holdsEveryCommit(from)
	})
	return !c.holdsEveryCommit(n) && len(sources) > 0 &&
		!slices.ContainsFunc(sources, func(from *node) bool { return !c.postgres.LacksWAL(n.Node, from.Node) })
}
