package election

import (
	"slices"

	"pgsqlms/internal/wal"
)

// An outsider is a synchronous standby that is no node of the cluster, and whose WAL every node can fetch (the parameter
// sync_outsiders). A vote only serves to prove that the winner holds what the voter has confirmed. So an outsider counts as a
// voter if the winner first fetches all its WAL. It stores no record and no vote: it is never unbroken, it is never a primary,
// and every election can count it.

// OutsidersOf returns the declared names that are not those of nodes.
func OutsidersOf(declared, nodes []string) []string { return except(declared, nodes...) }

// Fetch is what the winner of an election must do before it is promoted.
type Fetch struct {
	Outsiders []string    // whose WAL stands in for a vote
	Lineage   wal.History // along which it is fetched

	// Unrecorded are the timelines that an absent node may have begun. An outsider that has one of them may have confirmed
	// commits there, and does not count. If there are any, that node may also have begun one below the lineage's.
	Unrecorded []wal.Timeline
}

// Needed reports whether there is anything to fetch.
func (f Fetch) Needed() bool { return len(f.Outsiders) > 0 }

// Subject names what is fetched, for people.
func (f Fetch) Subject() string { return "the WAL of " + list(f.Outsiders) }

// awaitVotesOrWAL is awaitVotes, with the outsiders as voters if the nodes' votes are not enough.
func (c *tally) awaitVotesOrWAL(o *Outcome) {
	withOutsiders, setup := *o, c.q.Setup
	c.awaitVotes(o, nil)
	awaited := slices.DeleteFunc(slices.Clone(setup.Outsiders), func(name string) bool {
		return !slices.ContainsFunc(o.Awaits, func(w Wait) bool { return containsName(w.Of, name) })
	})
	if len(awaited) == 0 {
		return
	}
	if !setup.Unfetchable {
		c.awaitVotes(&withOutsiders, setup.Outsiders)
		*o = withOutsiders
	}
	o.Fetch = Fetch{Outsiders: awaited, Lineage: c.line.History, Unrecorded: c.unrecordedTimelines()}
}

// skippedByRetries allows for failed attempts before a promotion, which the outsider does not see. With two nodes, each skips up to four numbers.
const skippedByRetries = 16

// unrecordedTimelines returns the numbers that the next promotion after the lineage's may have taken: it skips those that
// are in use, one for a new term, perhaps up to the next of its own, and those of its failed attempts. There are none if an unbroken
// voter shows that no such promotion has begun; see BlockingNodes.
func (c *tally) unrecordedTimelines() (timelines []wal.Timeline) {
	d, r := c.doubt(false), c.q.Record
	if len(r.Next) == 0 && !votedForAbsent(d.votes) && len(d.recordIsCurrent) > 0 && r.SettledBy(union(d.recordIsCurrent, d.outsiders)) {
		return nil
	}
	nodes := max(len(c.q.Setup.Nodes), len(except(d.nodes, d.outsiders...)))
	used := max(c.line.Timeline, HighestTimeline(c.q.Candidate, c.q.Others, r))
	for t := c.line.Timeline + 1; t <= used+wal.Timeline(nodes)+2+skippedByRetries; t++ {
		timelines = append(timelines, t)
	}
	return timelines
}

// WithOutsiders returns the standbys that a list may name: the nodes, and those outsiders that it names itself. The entry *
// stands for nodes only.
func (w SyncSpec) WithOutsiders(nodes, outsiders []string) []string {
	return union(nodes, slices.DeleteFunc(slices.Clone(outsiders), func(name string) bool { return !containsName(w.Names, name) }))
}

// Unfetched returns the status of an election that waits because the outsiders' WAL cannot be fetched.
func (o Outcome) Unfetched(why string) string {
	return StatusWaits.Text(waits(o.Awaits) + "; " + o.Fetch.Subject() + " cannot be fetched: " + why)
}
