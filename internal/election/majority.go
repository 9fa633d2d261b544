package election

import "slices"

// After a power loss the record of every node may be outdated. With sync=prefer, an absent node might then have been a
// primary without a synchronous standby, and the election would have to wait for it. Example: all three nodes lose
// power, and n1 never returns. n2 and n3 have every commit, but could not prove it.
//
// A majority of the nodes can prove it, if no primary continues alone unless at least half of the nodes know: any
// majority then includes a node that knows. Record.Majority says that primaries keep to this rule, and
// Stored.InMajority that a node counts for the majority. docs/dev/election.md has the argument.

// Uninformed returns the peers that keep a primary from continuing alone under this record: the peers that may still
// count for the majority and have not stored the record, if they are a majority themselves.
//
// Example: n2 and n3 are stopped, and both count. If n1 continued alone now and were lost, n2 and n3 would return as a
// majority that remembers no such record, and one of them would win without the last commits. So n1 waits until n2 or
// n3 has stored the record.
func (r Record) Uninformed(peers []Peer) (nodes []string) {
	size, anyCounts := int(r.Majority), false
	for _, p := range peers {
		summary := p.StoredSummary
		counts := summary != nil && summary.InMajority
		anyCounts = anyCounts || counts
		countsAndLacksRecord := counts && summary.Version.Before(r.Version())

		// A peer that publishes no summary may count all the same. The exception is a peer that is online while the
		// record has no Majority: that peer runs PAF, or has not counted yet.
		silenceProvesNothing := r.Majority > 0 || p.Offline
		mayCount := summary == nil && silenceProvesNothing
		if countsAndLacksRecord || mayCount {
			nodes = append(nodes, p.Node)
		}
	}

	// A record without Majority may be older than the record of a peer that counts. That peer relies on the rule, so
	// the rule then holds, too.
	if size == 0 && anyCounts {
		size = len(peers) + 1
	}
	if size == 0 || 2*len(nodes) <= size {
		return nil
	}
	return nodes
}

// remembersNoneAlone reports whether one of these voters would have stored the record of a primary that continued
// alone.
func (r *Record) remembersNoneAlone(votes []Vote, setup Setup) bool {
	size := int(r.Majority)
	counted := slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool {
		return v.StoredSummary == nil || !v.StoredSummary.InMajority
	})

	// The cluster must still have as many nodes as the record has counted, all with data. Example: the record says
	// three, but n4 and n5 have been added since. n1 may have continued alone when n4 and n5 knew of it. n2 and n3 are
	// two of three, and yet know nothing.
	sameNodes := size == len(setup.Nodes) && setup.WithoutData == 0
	return size > 0 && sameNodes && 2*len(counted) > size
}

// CouldUseVoteOf reports whether a node's vote may end one of the waits. Besides the nodes that a wait names, any node
// may complete the majority which rules out that an absent node has continued alone.
//
// Example with four nodes: n4 is in standby mode, and n1 is lost. All nodes lose power during the promotion of n2, and
// n2 does not return. n1 and n3 vote, and the wait names only n2, which may have continued alone. The offline vote of
// n4 would complete the majority, so n4 is asked for it.
func (o Outcome) CouldUseVoteOf(node string) bool {
	return slices.ContainsFunc(o.Awaits, func(w Wait) bool {
		needsMajority := w.Doubt == LaterRule && w.Rule.IsAlone() && o.doubt.record.Majority > 0
		return needsMajority || w.Primary == node || slices.Contains(w.Of, node)
	})
}

// awaitSecondVote keeps the record's primary from being elected by its own vote if it has only proposed to continue
// alone.
//
// Example: n1 writes the record that it is alone, and is stopped before n2 or n3 has stored that record. By the new
// record, the vote of n1 is enough. By the record from before, n2 and n3 can hold an election, too. The two elections
// have no voter in common, so the record of n1 could come back and win, and the commits of the other primary would be
// lost.
//
// The rule holds even if the record of n1 is current: its promotion would store the proposal, and its next election
// could not tell the proposal from a fact.
func (c *tally) awaitSecondVote(outcome *Outcome) {
	if len(c.voters) == 1 && c.q.Record.onlyProposesAlone(c.voters[0].Vote) {
		outcome.Awaits = append(outcome.Awaits, Wait{Of: outcome.doubt.absent, Short: 1, Doubt: LaterRule})
	}
}

// onlyProposesAlone reports whether the record says that a primary is alone, and the voter has not stored that record:
// see AfterSeeingAs.
func (r *Record) onlyProposesAlone(v Vote) bool {
	hasNotStored := v.StoredSummary != nil && v.StoredSummary.Version.Before(r.Version())
	return r.Majority > 0 && r.Alone() && hasNotStored
}

// AfterSeeingAs is AfterSeeing for the given node. A primary does not store its own proposal to continue alone when it
// merely sees it in the CIB. It stores that record just before it empties its list. So its vote shows whether it has
// acted on the proposal, which awaitSecondVote needs to know.
func (s Stored) AfterSeeingAs(node string, r Record) Stored {
	ownProposal := sameName(r.Node, node) && r.Majority > 0 && r.Alone()
	notActedOn := s.Record.SamePromotion(&r) && !s.Record.Alone()
	if ownProposal && notActedOn {
		return s
	}
	return s.AfterSeeing(r)
}

// Released returns what a node stores when it stops counting for the majority, so that the primary may continue alone
// without telling it. That is for a stopped node that must not be probed: after a failure, for example, a probe would
// erase the failure.
func (s Stored) Released() Stored {
	s.InMajority = false
	return s
}
