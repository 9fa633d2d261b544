package election

import "slices"

// After a power loss no node is unbroken, so an absent node might have been a primary without a synchronous standby. A majority of the
// nodes can rule that out, if no primary goes on alone unless at least half of them know. Record.Majority says that primaries keep to
// this. docs/dev/election.md has the argument.

// Uninformed returns the peers that keep a primary from going on alone under this record: those that may still count for the majority
// and have not stored the record, if they are a majority themselves.
//
// A record without Majority may be older than that of a peer which counts, so the rule then holds, too.
func (r Record) Uninformed(peers []Peer) (nodes []string) {
	size, anyCounts := int(r.Majority), false
	for _, p := range peers {
		k := p.StoredSummary
		anyCounts = anyCounts || k != nil && k.InMajority
		if k == nil && (r.Majority > 0 || p.Offline) || k != nil && k.InMajority && k.Version.Before(r.Version()) {
			nodes = append(nodes, p.Node)
		}
	}
	if size == 0 && anyCounts {
		size = len(peers) + 1
	}
	if size == 0 || 2*len(nodes) <= size {
		return nil
	}
	return nodes
}

// remembersNoneAlone reports whether one of these voters would have stored the record of a primary that went on alone. The cluster
// must still have the nodes that the record has counted.
func (r *Record) remembersNoneAlone(votes []Vote, s Setup) bool {
	size := int(r.Majority)
	counted := slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool { return v.StoredSummary == nil || !v.StoredSummary.InMajority })
	return size > 0 && size == len(s.Nodes) && s.WithoutData == 0 && 2*len(counted) > size
}

// CouldUseVoteOf reports whether a node's vote may end one of the waits. Besides the nodes that a wait names, any node may
// complete the majority which rules out that an absent node has gone on alone.
func (o Outcome) CouldUseVoteOf(node string) bool {
	return slices.ContainsFunc(o.Awaits, func(w Wait) bool {
		needsMajority := w.Doubt == LaterRule && w.Rule.IsAlone() && o.doubt.record.Majority > 0
		return needsMajority || w.Primary == node || slices.Contains(w.Of, node)
	})
}

// awaitSecondVote keeps the record's primary from being elected by its own vote if it has only proposed to go on alone. The other nodes
// may not know of that, and could hold an election by the record from before. With no voter in common, either record could then win.
// That holds for an unbroken primary, too: its promotion would store the proposal, and its next election could not tell it from a fact.
func (c *tally) awaitSecondVote(o *Outcome) {
	if len(c.voters) == 1 && c.q.Record.onlyProposesAlone(c.voters[0].Vote) {
		o.Awaits = append(o.Awaits, Wait{Of: o.doubt.absent, Short: 1, Doubt: LaterRule})
	}
}

// onlyProposesAlone reports whether the record has a primary go on alone, and the voter has not stored that: see AfterSeeingAs.
func (r *Record) onlyProposesAlone(v Vote) bool {
	return r.Majority > 0 && r.Alone() && v.StoredSummary != nil && v.StoredSummary.Version.Before(r.Version())
}

// AfterSeeingAs is AfterSeeing for the given node. It does not store its own proposal to go on alone, so that its votes show that it has
// not acted on that: a primary stores the record before it empties its list.
func (s Stored) AfterSeeingAs(node string, r Record) Stored {
	if sameName(r.Node, node) && r.Majority > 0 && r.Alone() && s.Record.SamePromotion(&r) && !s.Record.Alone() {
		return s
	}
	return s.AfterSeeing(r)
}

// ConfirmedBy is Confirmed for a standby. It counts only if the primary does: an older agent may leave the record as it is.
func (s Stored) ConfirmedBy(primary StoredSummary) Stored {
	s = s.Confirmed()
	s.InMajority = s.InMajority && primary.InMajority
	return s
}

// Released returns what a node stores when the primary may go on alone without telling it, because no probe may reach it.
func (s Stored) Released() Stored {
	s.InMajority = false
	return s
}
