package election

import (
	"slices"

	"pgsqlms/internal/wal"
)

// With the parameter sync a primary keeps its list of synchronous standbys by itself. The record then has to
// say by which rule a commit may be acknowledged before the first one is: see Keep.

// AloneRule is that of a primary that acknowledges commits although no standby can confirm them: they are on this
// node only, so that no election is settled without its vote. Written down it is "1 of itself", which agents
// understand in the same way that know of no such primary.
func AloneRule(primary string) Rule { return Rule{Primary: primary, Need: 1, Of: []string{primary}} }

// IsAlone says whether commits are on the primary only.
func (r Rule) IsAlone() bool { return r.Need == 1 && len(r.Of) == 1 && sameName(r.Of[0], r.Primary) }

// Listed are the standbys that commits may wait for; nobody for a primary that is alone.
func (r Rule) Listed() []string {
	if r.IsAlone() {
		return nil
	}
	return r.Of
}

// Alone says whether the record's primary may have acknowledged commits that no other node has.
func (r *Record) Alone() bool {
	return r != nil && slices.ContainsFunc(r.rules(), Rule.IsAlone)
}

// KeptRule reads synchronous_standby_names as RuleFor does, of a primary that keeps it itself: an empty one is no
// asynchronous replication there, whose commits may be lost.
func KeptRule(setting, primary string, nodes, connected []string) (Rule, error) {
	r, err := RuleFor(setting, primary, nodes, connected)
	if err == nil && r.Need == 0 {
		r = AloneRule(primary)
	}
	return r, err
}

// Keep is the record that a primary needs which keeps its list itself, and whether that is a change. Commits are
// acknowledged by have, the rule of the setting in force, and soon by want, when the setting has been changed to it:
// what is settled by the record must be settled by both before that. A rule that is not needed any more goes when the
// setting is in force, and as many as it asks for have flushed what was there at since; see Update.
func (r Record) Keep(have, want Rule, since wal.LSN, flushed map[string]wal.LSN) (kept Record, changed bool) {
	kept = r.clone()
	for _, rule := range []Rule{have, want} {
		// An earlier primary's rule is settled by that node's vote, which says nothing of this one's commits.
		if !slices.ContainsFunc(kept.Sync, func(k Rule) bool { return sameName(k.Primary, rule.Primary) && k.covers(rule) }) {
			older := kept.Sync
			kept.Sync = []Rule{rule}
			kept.keep(older)
		}
	}
	if !slices.EqualFunc(kept.Sync, r.Sync, Rule.Same) {
		return kept, true
	}
	if len(kept.Sync) == 1 && kept.Sync[0].Same(want) || !have.Same(want) || since == 0 || want.held(since, flushed) < want.Need {
		return r, false
	}
	kept.Sync = []Rule{want}
	return kept, true
}

// Doubting is the record for a node that cannot know whether it is the latest: any of these may have been a primary since that
// went on alone.
func (r Record) Doubting(nodes []string) Record {
	if !r.Synchronous() {
		return r
	}
	r = r.clone()
	for _, node := range nodes {
		r.Sync = append(r.Sync, AloneRule(node))
	}
	return r
}

// Loosens says whether a commit may be acknowledged by want that r would not have let pass: then no node may
// go by a record that does not know want.
func (r Rule) Loosens(want Rule) bool { return !r.covers(want) }

// Company is what a primary that keeps its list itself knows of the other nodes.
type Company struct {
	Primary string
	Others  []string // the nodes that may run a standby
	Listed  []string // whom commits wait for now; nobody while it is alone
	Streams []string // whose standby streams, and has flushed nearly everything
	Away    []string // whose standby does not run, as Pacemaker knows

	Wish    Wish
	Prefer  bool // to go on alone over waiting for a standby
	IsAlone bool // by the record
	Sure    bool // that no node that is away can come back without knowing the record
}

// Rule is whom commits are to wait for. A standby comes into the list when it streams, and leaves it when it is
// away. The last list stays when too few are left, and commits wait, unless the primary is to go on with fewer, or alone.
func (c Company) Rule() Rule {
	all := c.Wish.Rule(c.Primary, c.Others)
	if c.Prefer && len(c.there(all.Of)) < all.Need { // a standby that is not wished for is better than none
		all.Of = c.Others
	}
	known, there := c.known(all.Of), c.there(all.Of)
	enough := len(there) >= all.Need || c.makesDo(there, all.Of)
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

// known are those of some nodes that are in the list, or may come into it.
func (c Company) known(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !containsName(c.Streams, node) && !containsName(c.Listed, node) })
}

// there are those of them that are not away.
func (c Company) there(nodes []string) []string {
	return slices.DeleteFunc(c.known(nodes), func(node string) bool { return containsName(c.Away, node) })
}

// makesDo says whether commits are to go on with fewer standbys than are wished for: with no fewer than now, or because all
// others are away.
func (c Company) makesDo(there, all []string) bool {
	noFewer := c.IsAlone || len(c.Listed) > 0 && len(there) >= len(c.Listed)
	return c.Prefer && (noFewer || c.Sure && subset(all, slices.Concat(there, c.Away)))
}
