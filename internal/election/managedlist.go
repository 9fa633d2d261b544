package election

import (
	"slices"

	"pgsqlms/internal/wal"
)

// With the parameter sync, the agent manages the primary's synchronous_standby_names. The record must then contain a rule
// before the first commit is acknowledged under it: see Keep.

// AloneRule returns the rule of a primary that acknowledges commits without any standby. Those commits are on that node
// only, so no election is settled without its vote. The rule is stored as "1 of itself", which has the same effect on
// agents that predate it.
func AloneRule(primary string) Rule { return Rule{Primary: primary, Need: 1, Of: []string{primary}} }

// IsAlone reports whether commits under this rule are on the primary only.
func (r Rule) IsAlone() bool { return r.Need == 1 && len(r.Of) == 1 && sameName(r.Of[0], r.Primary) }

// Listed returns the standbys that commits may wait for. There are none if the primary is alone.
func (r Rule) Listed() []string {
	if r.IsAlone() {
		return nil
	}
	return r.Of
}

// Alone reports whether the record's primary may have acknowledged commits that no other node has.
func (r *Record) Alone() bool {
	return r != nil && slices.ContainsFunc(r.rules(), Rule.IsAlone)
}

// KeptRule is RuleFor for a primary whose synchronous_standby_names the agent manages. There an empty setting means that
// the primary is alone, not asynchronous replication whose commits may be lost.
func KeptRule(setting, primary string, nodes, connected []string) (Rule, error) {
	r, err := RuleFor(setting, primary, nodes, connected)
	if err == nil && r.Need == 0 {
		r = AloneRule(primary)
	}
	return r, err
}

// Keep returns the record that a primary with a managed list needs, and whether it differs from r. Commits are
// acknowledged under have, the rule of the setting in force, and will be under want once the setting is changed. Before
// that happens, votes that settle the record must settle both. Obsolete rules are dropped when have was in force at since, and as
// many standbys as it requires have flushed WAL up to there; see Update. That does not depend on want, or each standby that joins
// would keep a primary on record as alone for two more monitors.
func (r Record) Keep(have, want Rule, since wal.LSN, flushed map[string]wal.LSN) (kept Record, changed bool) {
	kept = r.clone()
	if r.hasRuleFor(have) && since != 0 && have.countFlushed(since, flushed) >= have.Need {
		kept.Sync = []Rule{have}
	}
	for _, rule := range []Rule{have, want} {
		if !kept.hasRuleFor(rule) {
			older := kept.Sync
			kept.Sync = []Rule{rule}
			kept.keepUncovered(older)
		}
	}
	if slices.EqualFunc(kept.Sync, r.Sync, Rule.Same) {
		return r, false
	}
	return kept, true
}

// hasRuleFor reports whether a rule of the record covers this one. An earlier primary's rule does not: it is settled by that node's
// vote, which says nothing about this primary's commits.
func (r Record) hasRuleFor(rule Rule) bool {
	return slices.ContainsFunc(r.Sync, func(k Rule) bool { return sameName(k.Primary, rule.Primary) && k.covers(rule) })
}

// AssumingAlone returns r with an AloneRule added for each of nodes. A node uses it when it cannot know whether r is the latest
// record: any of those nodes may since have been a primary that continued alone.
func (r Record) AssumingAlone(nodes []string) Record {
	if !r.Synchronous() {
		return r
	}
	r = r.clone()
	for _, node := range nodes {
		r.Sync = append(r.Sync, AloneRule(node))
	}
	return r
}

// Loosens reports whether want may acknowledge a commit that r would not. If so, no node may act on a record that lacks
// want.
func (r Rule) Loosens(want Rule) bool { return !r.covers(want) }

// StandbySet is what a primary with a managed list of synchronous standbys knows about the other nodes.
type StandbySet struct {
	Primary string
	Others  []string // the nodes that may run a standby
	Listed  []string // the standbys that commits wait for now; none while the primary is alone
	Streams []string // nodes whose standby streams, and has flushed nearly everything
	Away    []string // nodes whose standby does not run, according to Pacemaker, or will not confirm a commit soon
	Beside  []string // outsiders that any list names, also while they confirm nothing

	// Excluded are the nodes for which commits should not wait. If too few others are left, they count as away with Prefer, and
	// as ordinary standbys without it.
	Excluded []string

	Spec              SyncSpec
	Prefer            bool // continue alone rather than wait for a standby
	IsAlone           bool // according to the record
	AwayNodesWillKnow bool // no node in Away can come back without knowing the record
}

// Rule returns the rule that commits should wait by. A standby joins the list when it streams, and leaves it when it is
// away. If too few are left, the last list stays and commits wait, unless Prefer lets the primary continue with fewer or
// alone.
func (c StandbySet) Rule() Rule {
	r := c.confirmingRule()
	if !r.IsAlone() {
		r.Of = union(r.Of, c.Beside)
	}
	return r
}

// confirmingRule is Rule without Beside.
func (c StandbySet) confirmingRule() Rule {
	c.Others = c.Spec.Eligible(c.Others, c.Excluded)
	if c.Prefer {
		c.Away, c.Streams = union(c.Away, c.Excluded), except(c.Streams, c.Excluded...)
	}
	all := c.Spec.Rule(c.Primary, c.Others)
	if c.Prefer && len(c.available(all.Of)) < all.Need { // a standby outside sync_standbys is better than none
		all.Of = c.Others
	}
	known, there := c.listedOrStreaming(all.Of), c.available(all.Of)
	enough := len(there) >= all.Need || c.acceptsFewer(there, all.Of)
	switch {
	case enough && len(there) == 0:
		return AloneRule(c.Primary)
	case enough:
		return Rule{Primary: c.Primary, Need: min(all.Need, len(there)), Of: there}
	case len(known) >= all.Need:
		return Rule{Primary: c.Primary, Need: all.Need, Of: known}
	}
	return all
}

// listedOrStreaming returns those of nodes that are in the list, or stream and so may join it.
func (c StandbySet) listedOrStreaming(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !containsName(c.Streams, node) && !containsName(c.Listed, node) })
}

// available returns those of nodes that are listed or streaming, and not away.
func (c StandbySet) available(nodes []string) []string {
	return slices.DeleteFunc(c.listedOrStreaming(nodes), func(node string) bool { return containsName(c.Away, node) })
}

// acceptsFewer reports whether commits should continue with fewer standbys than configured: either they are no fewer than now,
// or all others are away.
func (c StandbySet) acceptsFewer(there, all []string) bool {
	noFewer := c.IsAlone || len(c.Listed) > 0 && len(there) >= len(c.Listed)
	return c.Prefer && (noFewer || c.AwayNodesWillKnow && subset(all, slices.Concat(there, c.Away)))
}
