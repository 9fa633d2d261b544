package election

import "slices"

// An election cannot assume that its record is the newest one. Unless the votes prove that, it assumes the worst of the
// absent nodes: that they acknowledged commits under the loosest rule that a primary can have.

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

// SyncModeOf parses the parameter sync. An unknown value counts as the loosest mode.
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

	// The configured nodes that may have data, and the number of the others. They are needed only if NeedsNodes says so.
	Nodes       []string
	WithoutData int

	Outsiders   []string // see outsiders.go
	Unfetchable bool     // their WAL is not known to be in reach, so they do not count

	// Neither makes a promotion less safe. NeverPrimary are nodes whose votes count, and that cannot win.
	NeverPrimary []string
	Priority     map[string]int // of the nodes that have one other than zero
}

// NeedsNodes reports whether an election with these votes may need Setup.Nodes to tell which nodes are absent.
func (r *Record) NeedsNodes(votes []Vote) bool {
	if !r.Synchronous() {
		return false
	}
	votes = slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool { return v.Serial != r.Serial })
	replays := slices.ContainsFunc(votes, func(v Vote) bool { return v.Replays }) // the election may proceed without that node
	elsewhere := slices.ContainsFunc(votes, func(v Vote) bool { return !r.HasHistory(v.History) })
	proposed := slices.ContainsFunc(votes, r.onlyProposesAlone)
	return replays || elsewhere || proposed || !r.SettledBy(recordIsCurrent(votes, false)) || len(absentCandidates(votes)) > 0
}

// unbroken returns the voters that cannot have missed a newer record (see StoredSummary.RecordIsCurrent). An older agent does not
// report this, and is included if trusting is set.
func recordIsCurrent(votes []Vote, trusting bool) (nodes []string) {
	for _, v := range votes {
		if v.StoredSummary == nil && trusting || v.StoredSummary != nil && v.StoredSummary.RecordIsCurrent {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// doubt holds what an election needs to allow for a record that is out of date.
type doubt struct {
	record          *Record
	syncMode        SyncMode
	votes           []Vote   // those with the record's serial
	nodes           []string // all that may be a primary, or confirm its commits
	absent          []string // those of nodes that have not voted
	recordIsCurrent []string

	noneAlone bool // a voter would know of a primary that has gone on alone

	outsiders []string // among nodes, and never absent
}

func (c *tally) doubt(trusting bool) doubt { return c.doubtAmong(c.voters, trusting) }

// doubtAmong is the doubt of an election in which only these nodes vote.
func (c *tally) doubtAmong(voters []voter, trusting bool) doubt {
	d := doubt{record: c.q.Record, syncMode: c.q.Setup.SyncMode, outsiders: c.q.Setup.Outsiders}
	for _, v := range voters {
		d.votes = append(d.votes, v.Vote)
	}
	if d.syncMode != Fixed {
		d.nodes = union(c.q.Setup.Nodes, d.outsiders)
	}
	for _, rule := range d.record.rules() {
		d.nodes = union(d.nodes, []string{rule.Primary}, rule.Of)
	}
	d.absent, d.recordIsCurrent = except(d.nodes, union(NodesOf(d.votes), d.outsiders)...), recordIsCurrent(d.votes, trusting)
	d.noneAlone = len(d.recordIsCurrent) > 0 || d.record.remembersNoneAlone(d.votes, c.q.Setup)
	return d
}

// unrecordedRules returns the rules under which absent nodes may have acknowledged commits without the record showing it.
func (d doubt) unrecordedRules() (rules []Rule) {
	for _, node := range d.suspects() {
		if d.syncMode == Prefer && !d.noneAlone {
			rules = append(rules, AloneRule(node))
		} else {
			rules = append(rules, d.loosestRules(node)...)
		}
	}
	return rules
}

// suspects returns the absent nodes that may have been a primary under a rule that the record lacks.
func (d doubt) suspects() (found []string) {
	found = slices.DeleteFunc(absentCandidates(d.votes).Nodes(), d.wasBlocked)
	if d.record.SettledBy(d.recordIsCurrent) {
		return found
	}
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

// Unnoticed returns the absent nodes that may have been promoted without any voter's knowledge. For example, commits wait
// for ANY 1 (n2), so n2 is elected by its own vote. It is lost before n1 and n3 return. Their election allows for that
// promotion, and proves that it has acknowledged no commit.
func (o Outcome) Unnoticed() []string {
	d := o.doubt
	if d.record == nil || !d.absentCouldElect() {
		return nil
	}
	return except(d.absent, d.record.Node)
}

// absentCouldElect reports whether the absent nodes were enough for an election of their own.
func (d doubt) absentCouldElect() bool {
	return !d.record.SettledBy(d.recordIsCurrent) && d.record.SettledBy(union(d.absent, d.outsiders))
}

// wasBlocked reports whether the unbroken voters that have stored no vote for a candidate settle the record. It was not promoted then: see
// Record.BlockingNodes. An election among those voters alone would not doubt it either.
func (d doubt) wasBlocked(candidate string) bool {
	others := slices.DeleteFunc(slices.Clone(d.votes), func(v Vote) bool { return v.StoredSummary.HasVotedFor(candidate) })
	return d.record.SettledBy(recordIsCurrent(others, false))
}

// loosestRules returns the loosest rules that primary can have had while it waited for at least one standby.
func (d doubt) loosestRules(primary string) (rules []Rule) {
	if d.syncMode != Fixed {
		return []Rule{{Primary: primary, Need: 1, Of: except(d.nodes, primary)}}
	}
	for _, r := range d.record.rules() {
		if r.Need > 0 {
			rules = append(rules, Rule{Primary: primary, Need: r.Need, Of: except(union(r.Of, []string{r.Primary}), primary)})
		}
	}
	return rules
}

// awaitUnrecorded adds to o the votes that are needed to prove that the record is the newest one.
func (c *tally) awaitUnrecorded(o *Outcome, counted []string) {
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		if v.StoredSummary != nil && c.q.Record.Version().Before(v.StoredSummary.Version) {
			o.Awaits = append(o.Awaits, Wait{Of: []string{v.Node}, Short: 1, Doubt: LaterRecord})
		}
	}
	d := c.doubt(true)
	o.doubt = d
	for _, r := range d.unrecordedRules() {
		if !r.settledBy(counted) {
			o.Awaits = append(o.Awaits, Wait{Rule: r, Primary: c.absent(r.Primary), Of: r.missing(counted), Short: r.votesShort(counted), Doubt: LaterRule})
		}
	}
	o.Unproved = slices.ContainsFunc(c.doubt(false).unrecordedRules(), func(r Rule) bool { return !r.settledBy(counted) })
	c.awaitUnrecordedTimeline(o, d, counted)
}

// awaitUnrecordedTimeline makes the election wait if a voter is on a timeline outside the lineage. That timeline may
// belong to an absent node whose promotion the CIB has lost. The record's own primary is not awaited: it would have
// continued along the lineage. The outsiders are, because they may have confirmed commits on that timeline.
func (c *tally) awaitUnrecordedTimeline(o *Outcome, d doubt, counted []string) {
	if !slices.ContainsFunc(c.voters, c.isOutsideLineage) {
		return
	}
	awaited := absentCandidates(d.votes).Nodes()
	if !c.otherTimelinesAreOlder() {
		awaited = union(except(d.absent, d.record.Node), awaited)
	}
	for _, node := range awaited {
		o.Awaits = append(o.Awaits, Wait{Primary: node, Doubt: LaterTimeline})
	}
	for _, name := range except(d.outsiders, counted...) {
		if containsName(d.nodes, name) && len(c.unrecordedTimelines()) > 0 {
			o.Awaits = append(o.Awaits, Wait{Of: []string{name}, Short: 1, Doubt: LaterTimeline})
		}
	}
}

// isOutsideLineage reports whether a voter is on a timeline that the record lacks.
func (c *tally) isOutsideLineage(v voter) bool {
	own, found := c.line.Until(v.Position.Timeline)
	return v.StoredSummary != nil && v.forked && (!found || !own.Same(v.history))
}

// otherTimelinesAreOlder reports whether the timelines outside the lineage were abandoned before the record. Their numbers are
// lower, and the other voters alone rule out a later promotion. The return of a node with such a timeline must not hold up an election
// that would succeed without it: the absent node may be one whose repair needs a primary.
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
	return len(c.doubtAmong(others, false).suspects()) == 0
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
func (q Question) followingForeignPrimary() (nodes []string) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		if q.Record != nil && v.Serial == q.Record.Serial && v.StoredSummary != nil && v.StoredSummary.FollowsForeignPrimary {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}
