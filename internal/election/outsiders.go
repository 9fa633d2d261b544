package election

import (
	"slices"

	"pgsqlms/internal/pg/wal"
)

// An outsider is a synchronous standby that is no node of the cluster, and whose WAL every node can fetch (the
// parameter sync_outsiders). A vote only serves to prove that the winner has what the voter has confirmed. So an
// outsider counts as a voter if the winner first fetches all its WAL. An outsider stores no record and no vote. So it
// never counts as a voter whose record is current, and every election can count it. It is never a primary. In the
// examples, the outsider is barman.

// OutsidersOf returns the declared names that are not the names of nodes.
//
// Example: sync_outsiders names the node n3 by mistake. Only n3 confirms a commit, and then n1 and n3 are lost. If n3
// counted as an outsider, n2 would take the archive for the vote of n3, although the archive may lack the commit.
func OutsidersOf(declared, nodes []string) []string { return except(declared, nodes...) }

// Fetch is what the winner of an election must do before it is promoted.
type Fetch struct {
	Outsiders []string    // whose WAL stands in for a vote
	Lineage   wal.History // along which the WAL is fetched

	// Unrecorded are the timelines that an absent node may have begun. An outsider that has one of them may have
	// confirmed commits there, and does not count. If there are any, the absent node may also have begun a timeline
	// with a lower number than the lineage's.
	Unrecorded []wal.Timeline
}

// Needed reports whether there is anything to fetch.
func (f Fetch) Needed() bool { return len(f.Outsiders) > 0 }

// Subject names what is fetched, for people.
func (f Fetch) Subject() string { return "the WAL of " + list(f.Outsiders) }

// awaitVotesOrWAL is awaitVotes, with the outsiders as voters if the nodes' votes are not enough.
//
// Example: n1 needs 1 of n2, barman. Only barman confirms the last commit, and n1 is lost. The vote of n2 is not
// enough. n2 wins all the same, on condition that it first fetches the WAL of barman.
func (c *tally) awaitVotesOrWAL(outcome *Outcome) {
	withOutsiders, setup := *outcome, c.q.Setup

	// Try the nodes' votes first: an election that waits for no outsider needs no fetch.
	c.awaitVotes(outcome, nil)
	awaited := slices.DeleteFunc(slices.Clone(setup.Outsiders), func(name string) bool {
		return !slices.ContainsFunc(outcome.Awaits, func(w Wait) bool { return containsName(w.Of, name) })
	})
	if len(awaited) == 0 {
		return
	}

	// An outsider counts only by its WAL. If that is out of reach, n2 in the example cannot get the commit, so the
	// election keeps waiting.
	if !setup.Unfetchable {
		c.awaitVotes(&withOutsiders, setup.Outsiders)
		*outcome = withOutsiders
	}
	outcome.Fetch = Fetch{Outsiders: awaited, Lineage: c.line.History, Unrecorded: c.unrecordedTimelines()}
}

// skippedByRetries allows for failed attempts before a promotion, which the outsider does not see. With two nodes, each
// attempt skips up to four timeline numbers.
//
// Example: the first promotion of n2 fails, and the second begins a higher timeline. barman confirms commits there. A
// power loss takes n2, and erases its record from the CIB. If n1 asked barman only for the numbers that a first attempt
// can take, n1 would find nothing, and be promoted without the commits.
const skippedByRetries = 16

// unrecordedTimelines returns the timeline numbers that the next promotion after the lineage's may have taken.
//
// Example: the lineage ends on timeline 1. n1 is promoted to timeline 2, where barman confirms its commits, and is lost
// before any node has heard of that timeline. If n2 fetched only timeline 1 from barman, it would miss the commits.
func (c *tally) unrecordedTimelines() (timelines []wal.Timeline) {
	doubt, record := c.doubt(), c.q.Record

	// There are none if no promotion can have begun. The record must show none, and no voter may have voted for an
	// absent node. And the voters whose record is current must be so many that no node was promoted without a vote of
	// theirs: see BlockingNodes.
	noneKnown := len(record.Next) == 0 && !votedForAbsent(doubt.votes)
	noneUnnoticed := len(doubt.recordIsCurrent) > 0 && record.SettledBy(union(doubt.recordIsCurrent, doubt.outsiders))
	if noneKnown && noneUnnoticed {
		return nil
	}

	// A promotion skips the numbers that are in use, one for a new term, perhaps up to its node's next own number, and
	// the numbers of its failed attempts.
	nodes := max(len(c.q.Setup.Nodes), len(except(doubt.nodes, doubt.outsiders...)))
	used := max(c.line.Timeline, HighestTimeline(c.q.Candidate, c.q.Others, record))
	for t := c.line.Timeline + 1; t <= used+wal.Timeline(nodes)+2+skippedByRetries; t++ {
		timelines = append(timelines, t)
	}
	return timelines
}

// WithOutsiders returns the standbys that a managed list may name: the nodes, and the outsiders that sync_standbys
// names. The entry * stands for nodes only.
func (spec SyncSpec) WithOutsiders(nodes, outsiders []string) []string {
	named := slices.DeleteFunc(slices.Clone(outsiders), func(name string) bool { return !spec.HasName(name) })
	return union(nodes, named)
}

// Unfetched returns the status of an election that waits because the outsiders' WAL cannot be fetched.
func (o Outcome) Unfetched(why string) string {
	return StatusWaits.Text(waits(o.Awaits) + "; " + o.Fetch.Subject() + " cannot be fetched: " + why)
}
