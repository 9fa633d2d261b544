package election

import "slices"

// The CIB may lose any write, so an election cannot assume that its record is the newest one. Unless the votes prove
// that, it assumes the worst of the absent nodes: that they acknowledged commits under the loosest rule that a primary
// can have.
//
// Example with sync=strict: the record says that n1 waits for ANY 1 (n2). While n2 is stopped, n1 changes its list to
// ANY 1 (n3), and n3 confirms commits. n1 and n3 are lost, and n2 starts with the old record. Its vote settles the
// recorded rule, but n2 lacks the commits. n2 knows that it was stopped, so its election also waits for n1 or n3.
//
// The proof is that voters whose record is current settle the record by themselves. One of them would have heard of any
// looser rule and of any promotion: see promote.go.

// SyncMode says how far a primary may change its list of synchronous standbys by itself (the parameter sync).
type SyncMode int

const (
	// Fixed means that the administrator sets the list. It is assumed to be the same on all nodes.
	Fixed SyncMode = iota
	// Strict allows any list of the cluster's nodes.
	Strict
	// Prefer allows any such list, or none at all.
	Prefer
)

// SyncModeOf parses the parameter sync. An unknown value counts as the loosest mode, and so does auto: the primary
// then chooses by the number of nodes and by its own setting, and an election need not know what it has chosen.
func SyncModeOf(sync string) SyncMode {
	switch lower(sync) {
	case "":
		return Fixed
	case "strict":
		return Strict
	}
	return Prefer
}

// Setup is the cluster configuration that an election needs besides the record.
type Setup struct {
	SyncMode SyncMode

	// Nodes are the configured nodes that may have data, and WithoutData is the number of the other nodes. Both are
	// needed only if NeedsNodes says so.
	Nodes       []string
	WithoutData int

	Outsiders   []string // see outsiders.go
	Unfetchable bool     // the outsiders' WAL is not known to be in reach, so they do not count

	// NeverPrimary are nodes whose votes count, and that cannot win. Neither they nor the priorities make a promotion
	// less safe.
	NeverPrimary []string
	Priority     map[string]int // of the nodes that have one other than zero
}

// NeedsNodes reports whether an election with these votes may need Setup.Nodes to tell which nodes are absent. An
// ordinary failover does not: its voters are on the record's timeline, and prove that the record is the newest one.
func (r *Record) NeedsNodes(votes []Vote) bool {
	if !r.Synchronous() {
		return false
	}
	votes = slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool { return v.Serial != r.Serial })

	// The election may leave out the vote of a replaying node, and the remaining votes may prove less.
	replays := slices.ContainsFunc(votes, func(v Vote) bool { return v.Replays })
	onOtherTimeline := slices.ContainsFunc(votes, func(v Vote) bool { return !r.HasHistory(v.History) })
	needsSecondVote := slices.ContainsFunc(votes, r.onlyProposesAlone)
	mayBeOutdated := !r.SettledBy(recordIsCurrent(votes)) || len(absentCandidates(votes)) > 0
	return replays || onOtherTimeline || needsSecondVote || mayBeOutdated
}

// recordIsCurrent returns the voters that cannot have missed a newer record (see StoredSummary.RecordIsCurrent).
func recordIsCurrent(votes []Vote) (nodes []string) {
	for _, v := range votes {
		if v.StoredSummary != nil && v.StoredSummary.RecordIsCurrent {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// doubt holds what an election needs to allow for a record that is out of date.
type doubt struct {
	record          *Record
	syncMode        SyncMode
	votes           []Vote   // the votes that count
	nodes           []string // all nodes that may be a primary, or confirm its commits
	absent          []string // the nodes that have not voted
	recordIsCurrent []string // the voters whose record is current

	noneAlone bool // a voter would know if a primary had continued alone

	outsiders []string // among nodes, and never absent
}

// doubt returns the doubt of this election.
func (c *tally) doubt() doubt { return c.doubtAmong(c.voters) }

// doubtAmong returns the doubt of an election in which only the given voters vote.
func (c *tally) doubtAmong(voters []voter) doubt {
	d := doubt{record: c.q.Record, syncMode: c.q.Setup.SyncMode, outsiders: c.q.Setup.Outsiders}
	for _, v := range voters {
		d.votes = append(d.votes, v.Vote)
	}

	// A list that the agent manages may have named any node since the record was written. A fixed list names only the
	// nodes that the record's rules name.
	if d.syncMode != Fixed {
		d.nodes = union(c.q.Setup.Nodes, d.outsiders)
	}
	for _, rule := range d.record.rules() {
		d.nodes = union(d.nodes, []string{rule.Primary}, rule.Of)
	}
	d.absent = except(d.nodes, union(NodesOf(d.votes), d.outsiders)...)
	d.recordIsCurrent = recordIsCurrent(d.votes)

	// A primary continues alone only when every node whose record is current has stored that (Rule.MayChange). So one
	// such voter is enough. Without one, a majority may still remember.
	d.noneAlone = len(d.recordIsCurrent) > 0 || d.record.remembersNoneAlone(d.votes, c.q.Setup)
	return d
}

// unrecordedRules returns the rules under which absent nodes may have acknowledged commits without the record showing
// it.
func (d doubt) unrecordedRules() (rules []Rule) {
	for _, node := range d.suspects() {
		if d.syncMode == Prefer && !d.noneAlone {
			// Only the suspect's own vote will do. Example: n2 and n3 are stopped, and n1 empties its list and
			// acknowledges commits alone. n1 is lost, and n2 and n3 start with the old record. Their votes settle the
			// recorded rule, and neither has the commits.
			rules = append(rules, AloneRule(node))
		} else {
			rules = append(rules, d.loosestRules(node)...)
		}
	}
	return rules
}

// suspects returns the absent nodes that may have been a primary under a rule that the record lacks.
func (d doubt) suspects() (found []string) {
	// An absent node for which a voter has stored a vote may have been promoted. Example: n3 votes for n2, which is
	// promoted and lost, and so is its write to the CIB. Only the stored vote of n3 still points to n2.
	found = slices.DeleteFunc(absentCandidates(d.votes).Nodes(), d.wasBlocked)

	// If voters whose record is current settle the record, one of them would have heard of anything else.
	if d.record.SettledBy(d.recordIsCurrent) {
		return found
	}

	// Otherwise any absent node that the record shows as promoted may have changed its rule since. And if the absent
	// nodes were enough for an election of their own, any of them may have won it.
	couldElect := d.absentCouldElect()
	for _, node := range d.absent {
		promoted := sameName(node, d.record.Node) ||
			slices.ContainsFunc(d.record.Next, func(a Attempt) bool { return sameName(a.Rule.Primary, node) })
		if promoted || couldElect {
			found = append(found, node)
		}
	}
	return union(found)
}

// Unnoticed returns the absent nodes that may have been promoted without any voter's knowledge. For example, commits
// wait for ANY 1 (n2), so n2 is elected by its own vote. It is lost before n1 and n3 return. Their election allows for
// that promotion, and proves that it has acknowledged no commit.
func (o Outcome) Unnoticed() []string {
	d := o.doubt
	if d.record == nil || !d.absentCouldElect() {
		return nil
	}
	return except(d.absent, d.record.Node)
}

// absentCouldElect reports whether the absent nodes were enough for an election of their own.
//
// They could count the outsiders, too. But they were not promoted if voters whose record is current settle the record:
// these voters would have blocked the promotion.
func (d doubt) absentCouldElect() bool {
	return !d.record.SettledBy(d.recordIsCurrent) && d.record.SettledBy(union(d.absent, d.outsiders))
}

// wasBlocked reports whether an absent candidate cannot have been promoted, although a voter has stored a vote for it.
// Only the voters that have a current record and no stored vote for the candidate are counted. If they settle the
// record, they would have blocked the promotion: see Record.BlockingNodes.
//
// Example with four nodes: n2 was the primary earlier, and stored a vote for n4 when it handed over. Now n1 is to be
// promoted again, and n3 and n4 are absent. The record of n1 is current, and n1 has never voted for n4, so n1 would win
// by its own vote. The old vote of n2 must not make n1 wait for n3 or n4.
func (d doubt) wasBlocked(candidate string) bool {
	votedForCandidate := func(v Vote) bool { return v.StoredSummary.HasVotedFor(candidate) }
	others := slices.DeleteFunc(slices.Clone(d.votes), votedForCandidate)
	return d.record.SettledBy(recordIsCurrent(others))
}

// loosestRules returns the loosest rules that primary can have had while it waited for at least one standby.
func (d doubt) loosestRules(primary string) (rules []Rule) {
	// With a list that the agent manages, any single node may have confirmed a commit.
	if d.syncMode != Fixed {
		return []Rule{{Primary: primary, Need: 1, Of: except(d.nodes, primary)}}
	}

	// A fixed list is the same on all nodes, so only the roles change. If n1 needs 1 of n2 and n3, then n2 as the
	// primary needs 1 of n1 and n3.
	for _, r := range d.record.rules() {
		if r.Need > 0 {
			standbys := except(union(r.Of, []string{r.Primary}), primary)
			rules = append(rules, Rule{Primary: primary, Need: r.Need, Of: standbys})
		}
	}
	return rules
}

// awaitUnrecorded adds to the outcome the votes that are needed because the record may be outdated. counted are the
// nodes whose votes count for the guard.
func (c *tally) awaitUnrecorded(outcome *Outcome, counted []string) {
	// A voter may know that the record is outdated. Example: n1 loosens its rule, n3 stores that record, and the CIB
	// loses it. The election waits until n3 has written the record back, and then counts by the right rule.
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		if v.StoredSummary != nil && c.q.Record.Version().Before(v.StoredSummary.Version) {
			outcome.Awaits = append(outcome.Awaits, Wait{Of: []string{v.Node}, Short: 1, Doubt: LaterRecord})
		}
	}

	// The votes must also settle the worst rule that each suspect may have had.
	d := c.doubt()
	outcome.doubt = d
	for _, rule := range d.unrecordedRules() {
		if !rule.settledBy(counted) {
			outcome.Awaits = append(outcome.Awaits, c.waitFor(rule, counted, LaterRule))
		}
	}
	c.awaitUnrecordedTimeline(outcome, d, counted)
}

// awaitUnrecordedTimeline makes the election wait if a voter is on a timeline outside the lineage. That timeline may
// belong to an absent node whose promotion the CIB has lost.
//
// Example: n2 is promoted at LSN 100, and n3 follows it to timeline 6 and confirms commits there. n2 is lost, and the
// CIB loses the record of its promotion before n3 has stored it. n1 returns with timeline 5 up to LSN 120. Timeline 6
// lacks that WAL, so it looks as if it was begun by hand, and n3 as if it had diverged. n1 would win, and the commits
// of n2 would be lost.
func (c *tally) awaitUnrecordedTimeline(outcome *Outcome, d doubt, counted []string) {
	if !slices.ContainsFunc(c.voters, c.isOutsideLineage) {
		return
	}
	awaited := absentCandidates(d.votes).Nodes()
	if !c.otherTimelinesAreOlder() {
		// Any absent node may have begun the timeline, except the record's primary, which would have continued along
		// the lineage.
		awaited = union(except(d.absent, d.record.Node), awaited)
	}
	for _, node := range awaited {
		outcome.Awaits = append(outcome.Awaits, Wait{Primary: node, Doubt: LaterTimeline})
	}

	// An outsider may have confirmed commits on that timeline, even if no node is absent.
	for _, name := range except(d.outsiders, counted...) {
		if containsName(d.nodes, name) && len(c.unrecordedTimelines()) > 0 {
			outcome.Awaits = append(outcome.Awaits, Wait{Of: []string{name}, Short: 1, Doubt: LaterTimeline})
		}
	}
}

// isOutsideLineage reports whether a voter has diverged, and is on a timeline that the lineage lacks. An old primary
// that has only written past the switch point is not: its timeline is an ancestor, and shows no unknown promotion. A
// vote of PAF's has no history, and is not considered.
func (c *tally) isOutsideLineage(v voter) bool {
	own, found := c.line.Until(v.Position.Timeline)
	timelineIsInLineage := found && own.Same(v.history)
	return v.StoredSummary != nil && v.diverged && !timelineIsInLineage
}

// otherTimelinesAreOlder reports whether the timelines outside the lineage were abandoned before the record: their
// numbers are lower than the record's, and the other voters alone rule out a later promotion.
//
// The return of a node with an abandoned timeline must not hold up an election that would succeed without that node.
// Example with sync=strict: n1 is lost, and n2 and n3 have run all along. n4 returns with the abandoned timeline 2, and
// n5 is absent. n5 may be waiting for a repair, which needs a primary, so a wait for n5 might never end.
func (c *tally) otherTimelinesAreOlder() bool {
	var others []voter
	for _, v := range c.voters {
		switch outside := c.isOutsideLineage(v); {
		case outside && v.Position.Timeline >= c.q.Record.History.Timeline:
			return false
		case !outside && v.StoredSummary != nil:
			others = append(others, v)
		}
	}
	return len(c.doubtAmong(others).suspects()) == 0
}

// Doubt is the reason for awaiting a vote that the record does not require.
type Doubt int

const (
	// NoDoubt means that the record itself requires the vote.
	NoDoubt Doubt = iota
	// LaterRecord awaits the next vote of a node that has stored a later record, and will write it back to the CIB.
	LaterRecord
	// LaterRule awaits a node that may have acknowledged commits under a rule that the record lacks.
	LaterRule
	// LaterTimeline awaits a node that may have begun a timeline that the record lacks.
	LaterTimeline
)

// followingForeignPrimary returns the voters that have received WAL from a primary which the cluster did not promote.
//
// Example: n2 and n3 have streamed from the primary of another site, and then lose their connection to it. That primary
// may still run, and this cluster cannot fence it. If n2 were promoted, both sites would take writes.
func (q Question) followingForeignPrimary() (nodes []string) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		sameSerial := q.Record != nil && v.Serial == q.Record.Serial
		follows := v.StoredSummary != nil && v.StoredSummary.FollowsForeignPrimary
		if sameSerial && follows {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}
