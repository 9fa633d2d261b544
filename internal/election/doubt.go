package election

import "slices"

// An election cannot take its record for the newest one. Where the votes do not prove that, it assumes the worst of the nodes
// that are absent: that they have acknowledged commits by the loosest rule that a primary can have.

// Keeping says how far a primary may change its list of standbys by itself.
type Keeping int

const (
	// Fixed is the administrator's list, which is taken to be the same on all nodes.
	Fixed Keeping = iota
	// Strict is any list of the cluster's nodes.
	Strict
	// Prefer is that, or none at all.
	Prefer
)

// KeepingOf reads the parameter sync. A value that is not understood counts as the loosest.
func KeepingOf(sync string) Keeping {
	switch lower(sync) {
	case "":
		return Fixed
	case "strict":
		return Strict
	}
	return Prefer
}

// Setup is what an election has to know of the cluster beside its record.
type Setup struct {
	Keeping Keeping
	Nodes   []string // all that are configured; needed only where NeedsNodes says so
}

// NeedsNodes says whether an election with these votes may have to ask which nodes are absent.
func (r *Record) NeedsNodes(votes []Vote) bool {
	if !r.Synchronous() {
		return false
	}
	votes = slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool { return v.Serial != r.Serial })
	replays := slices.ContainsFunc(votes, func(v Vote) bool { return v.Replays }) // the election may go on without it
	elsewhere := slices.ContainsFunc(votes, func(v Vote) bool { return !r.IsOf(v.History) })
	return replays || elsewhere || !r.SettledBy(unbroken(votes, false)) || len(silentCandidates(votes)) > 0
}

// unbroken are the voters that can have missed nothing. An older agent does not tell, and is believed if trusting is set.
func unbroken(votes []Vote, trusting bool) (nodes []string) {
	for _, v := range votes {
		if v.Knowledge == nil && trusting || v.Knowledge != nil && v.Knowledge.Unbroken {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// doubt is the part of an election that does not trust the record.
type doubt struct {
	record   *Record
	keeping  Keeping
	votes    []Vote   // of the record's serial
	nodes    []string // that may be a primary, or confirm its commits
	absent   []string // those of them without a vote
	unbroken []string
}

func (c *count) doubt(trusting bool) doubt {
	d := doubt{record: c.q.Record, keeping: c.q.Setup.Keeping}
	for _, v := range c.voters {
		d.votes = append(d.votes, v.Vote)
	}
	if d.keeping != Fixed {
		d.nodes = c.q.Setup.Nodes
	}
	for _, rule := range d.record.rules() {
		d.nodes = union(d.nodes, []string{rule.Primary}, rule.Of)
	}
	d.absent, d.unbroken = except(d.nodes, NodesOf(d.votes)...), unbroken(d.votes, trusting)
	return d
}

// unrecorded are the rules by which absent nodes may have acknowledged commits although the record does not say so.
func (d doubt) unrecorded() (rules []Rule) {
	for _, node := range d.suspects() {
		if d.keeping == Prefer && len(d.unbroken) == 0 { // no primary goes on alone unless each unbroken node knows
			rules = append(rules, AloneRule(node))
		} else {
			rules = append(rules, d.widest(node)...)
		}
	}
	return rules
}

// suspects are the absent nodes that may have been a primary with a rule that the record lacks.
func (d doubt) suspects() (found []string) {
	found = silentCandidates(d.votes).Nodes()
	if d.record.SettledBy(d.unbroken) {
		return found
	}
	couldElect := d.record.SettledBy(d.absent)
	for _, node := range d.absent {
		promoted := sameName(node, d.record.Node) ||
			slices.ContainsFunc(d.record.Next, func(a Attempt) bool { return sameName(a.Rule.Primary, node) })
		if promoted || couldElect {
			found = append(found, node)
		}
	}
	return union(found)
}

// widest are the loosest rules of a primary that waits for any standby at all.
func (d doubt) widest(primary string) (rules []Rule) {
	if d.keeping != Fixed {
		return []Rule{{Primary: primary, Need: 1, Of: except(d.nodes, primary)}}
	}
	for _, r := range d.record.rules() {
		if r.Need > 0 {
			rules = append(rules, Rule{Primary: primary, Need: r.Need, Of: except(union(r.Of, []string{r.Primary}), primary)})
		}
	}
	return rules
}

// awaitUnrecorded names those without whom it cannot be told that the record is the newest one.
func (c *count) awaitUnrecorded(o *Outcome, counted []string) {
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		if v.Knowledge != nil && c.q.Record.Version().Before(v.Knowledge.Version) {
			o.Awaits = append(o.Awaits, Wait{Of: []string{v.Node}, Short: 1, Doubt: LaterRecord})
		}
	}
	d := c.doubt(true)
	o.doubt = d
	for _, r := range d.unrecorded() {
		if !r.settledBy(counted) {
			o.Awaits = append(o.Awaits, Wait{Rule: r, Primary: c.absent(r.Primary), Of: r.missing(counted), Short: r.short(counted), Doubt: LaterRule})
		}
	}
	o.Unproved = slices.ContainsFunc(c.doubt(false).unrecorded(), func(r Rule) bool { return !r.settledBy(counted) })
	c.awaitUnrecordedTimeline(o, d)
}

// awaitUnrecordedTimeline is for a voter on a timeline that is not the lineage's. It may be that of an absent node, whose promotion
// the CIB has lost. The record's own primary would have gone on along the lineage.
func (c *count) awaitUnrecordedTimeline(o *Outcome, d doubt) {
	foreign := slices.ContainsFunc(c.voters, func(v voter) bool {
		own, found := c.line.Until(v.Position.Timeline)
		return v.Knowledge != nil && v.forked && (!found || !own.Same(v.history))
	})
	if !foreign {
		return
	}
	for _, node := range union(except(d.absent, d.record.Node), silentCandidates(d.votes).Nodes()) {
		o.Awaits = append(o.Awaits, Wait{Primary: node, Doubt: LaterTimeline})
	}
}

// Doubt says why a vote is awaited that the record does not ask for.
type Doubt int

const (
	// NoDoubt is a vote that the record asks for.
	NoDoubt Doubt = iota
	// LaterRecord is the next vote of a node that has stored a later record, and writes it back to the CIB.
	LaterRecord
	// LaterRule is that of a node which may have acknowledged commits by a rule that the record lacks.
	LaterRule
	// LaterTimeline is that of a node which may have begun a timeline that the record lacks.
	LaterTimeline
)

// followingOutside are the voters that have received WAL from a primary which the cluster has not promoted.
func (q Question) followingOutside() (nodes []string) {
	for _, v := range append([]Vote{q.Candidate}, q.Others...) {
		if q.Record != nil && v.Serial == q.Record.Serial && v.Knowledge != nil && v.Knowledge.FollowsOutside {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}
