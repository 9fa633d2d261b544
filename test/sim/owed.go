package sim

import (
	"slices"

	"pgsqlms/internal/crm"
)

// This file decides whether the cluster owes its clients a promotion. It goes by the ledger, and by what has happened
// to PostgreSQL and Pacemaker. It reads nothing that the agent has stored or published, so a wrong or unreadable record
// excuses no wait. Each exception stands under "When a promotion waits", in docs/reference-limits.md or
// docs/dev/rare-limits.md. The names in quotes are headings of those pages.

// owedWinner returns a node that an election among these voters has to find, or nil if the election may wait.
func (c *cluster) owedWinner(voters []*node) *node {
	if !c.canProveCommits(voters) {
		return nil
	}
	// The winner needs all WAL of these nodes, because it cannot tell which part of that was acknowledged.
	ineligible := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		return !slices.Contains(voters, n) && !c.isInStandbyMode(n) || c.canBePromoted(n) || c.onlyVotes(n)
	})
	for _, n := range voters {
		isOutdated := !c.plan.Setup.synchronous() && n.wasOut // "No standby is current"
		if c.canBePromoted(n) && c.canGetCommits(n, ineligible) && !isOutdated {
			return n
		}
	}
	return nil
}

// canBePromoted reports whether a node may run, may be the primary, has not diverged, and can become consistent.
// See "Node in standby mode" and "Inconsistent standby".
func (c *cluster) canBePromoted(n *node) bool {
	return !c.isInStandbyMode(n) && c.mayBePrimary(n) && !c.hasLeftHistory(n) &&
		!c.postgres.EndsBeforeConsistency(n.Node)
}

// isInStandbyMode includes a mode that the administrator has ended, and that an older CIB has brought back.
func (c *cluster) isInStandbyMode(n *node) bool {
	return n.heldStandby > 0 || c.pacemaker.InStandbyMode(c.console(), n.Node)
}

// hasLeftHistory reports whether a node has WAL outside the last primary's timeline history.
func (c *cluster) hasLeftHistory(n *node) bool {
	return !c.lastTerm.history.Contains(c.postgres.End(n.Node)) || c.isOnUnknownTimeline(n)
}

// canGetCommits reports whether a node has every acknowledged commit and all WAL of some nodes that cannot be promoted,
// or can fetch that from a banned or delayed one.
func (c *cluster) canGetCommits(n *node, ineligible []*node) bool {
	hasAll := func(holder *node) bool {
		return c.holdsEveryCommit(holder) && !slices.ContainsFunc(ineligible, func(other *node) bool {
			shared := c.lastTerm.history.Shared(c.postgres.History(other.Node), c.postgres.End(other.Node))
			return shared.LSN > c.postgres.End(holder.Node).LSN
		})
	}
	return hasAll(n) || slices.ContainsFunc(ineligible, func(from *node) bool {
		sends := from.server.answers() && c.world.Data.Reaches(n.Node, from.Node) && c.couldStream(n, from)
		return !c.mayBePrimary(from) && !c.hasLeftHistory(from) && sends && hasAll(from)
	})
}

// canProveCommits reports whether the voters can rule out that the absent nodes hold a commit which they lack.
func (c *cluster) canProveCommits(voters []*node) bool {
	absent, prefers := c.absentFrom(voters), c.plan.Setup.mayPrefer()
	switch {
	case len(absent) == 0:
		return true
	case c.postgres.OutsiderIsFarBehind(c.lastTerm.node.Node), c.mayShareUnknownTimeline(absent, voters):
		return false // "Barman's WAL cannot be fetched", "Unknown timeline"
	case prefers && len(c.nodes) == 2 && slices.ContainsFunc(voters, (*node).mayHaveBeenOutside):
		// "Pacemaker restarted on one of two nodes": the other node had a quorum of its own meanwhile, and may have
		// been promoted by force.
		return false
	case !c.mayIncludePrimary(absent, voters):
		return true
	case len(absent) > 1: // "Two nodes missing": a commit may be on that primary and one standby alone
		return false
	}
	// "Primary without a standby", "Standby just restarted"
	return !prefers || !absent[0].mayRunAlone && c.wouldKnowOfLonePrimary(voters)
}

// absentFrom returns the nodes with data that are not among the voters.
func (c *cluster) absentFrom(voters []*node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		return slices.Contains(voters, n) || c.onlyVotes(n)
	})
}

// mayShareUnknownTimeline reports whether a voter is on a timeline that the last primary's history lacks, and may have
// acknowledged commits there together with an absent node. That is not the last primary itself, once all know it.
func (c *cluster) mayShareUnknownTimeline(absent, voters []*node) bool {
	last := c.lastTerm
	if len(absent) == 1 && absent[0] == last.node && last.node.informed >= last.node.promotedAt {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(voters), c.isOnUnknownTimeline)
	isLater := func(n *node) bool {
		return c.isOnUnknownTimeline(n) && c.postgres.End(n.Node).Timeline >= last.history.Timeline
	}
	return slices.ContainsFunc(voters, isLater) ||
		len(others) < len(voters) && c.mayIncludePrimary(c.absentFrom(others), others)
}

func (c *cluster) isOnUnknownTimeline(n *node) bool {
	own := c.postgres.History(n.Node)
	known, found := c.lastTerm.history.Until(own.Timeline)
	return !found || !known.Same(own)
}

// mayIncludePrimary reports whether an absent node was the primary, or may have been promoted unnoticed. For example,
// n1 waits for ANY 1 (n2) and is stopped. n2 needs no other vote then, so n1 and n3 cannot know what has become of it.
// That is the case "Unnoticed promotion".
func (c *cluster) mayIncludePrimary(absent, voters []*node) bool {
	isSuspect := func(n *node) bool {
		return n.mayRunAlone || slices.ContainsFunc(voters, func(voter *node) bool {
			return slices.Contains(voter.suspects, n)
		})
	}
	last := c.lastTerm
	listedVoters := count(voters, func(n *node) bool { return n != last.node && last.list.Has(n.Name) })
	couldElect := listedVoters < last.list.Need && (last.node.interrupted || last.node.mayRunAlone && len(absent) > 1)
	return couldElect || slices.ContainsFunc(absent, isSuspect)
}

// wouldKnowOfLonePrimary reports whether a voter would have been told before a primary went on without a synchronous
// standby. Such a primary tells each standby that runs, and of three or more nodes with data at least half.
func (c *cluster) wouldKnowOfLonePrimary(voters []*node) bool {
	tellsHalf := len(c.nodes) > 2 && !slices.ContainsFunc(c.nodes, c.onlyVotes)
	return slices.ContainsFunc(voters, func(n *node) bool { return !n.interrupted }) ||
		tellsHalf && 2*count(voters, func(n *node) bool { return !n.setAside }) > len(c.nodes)
}

func count(nodes []*node, such func(*node) bool) (found int) {
	for _, n := range nodes {
		if such(n) {
			found++
		}
	}
	return found
}

// filesCanVote reports whether a probe may read the end of the WAL on a node in standby mode. See "Node in
// standby mode".
func (c *cluster) filesCanVote(n *node) bool {
	return !c.hasFailed(c.of(c.console()), n) && !c.postgres.CrashedAsPrimary(n.Node) &&
		!c.postgres.HasNotRunSinceCopy(n.Node)
}

// hasFailed reports whether Pacemaker shows a failure on a node. A failed action stays when attrd has lost the count.
func (c *cluster) hasFailed(seenFrom, n *node) bool {
	return c.pacemaker.FailCount(seenFrom.Node, n.Node) > 0 ||
		slices.ContainsFunc(c.pacemaker.State(seenFrom.Node).Failures,
			func(f crm.Failure) bool { return f.Node == n.Name })
}
