package election

import "slices"

// MayLeaveUnwritten reports whether an election by r allows for the promotion that next begins, although r does not show it. known is
// what the nodes publish. The promotion then need not wait until the CIB has next: the state until then is that after a lost write.
//
// Every node that runs an instance, or that a rule names, must have stored a vote for the candidate. No election is then settled
// without a vote that doubts it. That election assumes a rule for the candidate, which must be at least as loose as its real one. Nor may
// next hold anything that cannot be derived from r: a new term, skipped timelines, or an earlier promotion that has not ended.
func (r *Record) MayLeaveUnwritten(next Record, known map[string]StoredSummary, running ...string) bool {
	if !r.Synchronous() || len(next.Next) != 1 || next.Serial != r.Serial+1 || next.Reserved != 0 {
		return false
	}
	attempt := next.Next[0]
	rule := attempt.Rule
	if attempt.At.Timeline != r.History.Timeline || rule.Need == 0 {
		return false
	}
	named := running
	for _, other := range next.rules() {
		named = union(named, []string{other.Primary}, other.Of)
	}
	unaware := slices.ContainsFunc(except(named, rule.Primary), func(node string) bool {
		k := known[node]
		return k.Version.Serial != r.Serial || !k.HasVotedFor(rule.Primary)
	})
	assumed := doubt{record: r, syncMode: Fixed}.loosestRules(rule.Primary) // the other modes assume a looser one
	return !unaware && slices.ContainsFunc(assumed, func(a Rule) bool { return a.covers(rule) })
}

// BeginsPromotionAfter reports whether r is later than seen, and shows an unfinished promotion of node as the last one.
func (r *Record) BeginsPromotionAfter(seen Record, node string) bool {
	return r != nil && len(r.Next) > 0 && r.LastToldToPromote() == node && seen.Serial < r.Serial
}

// CanCommitWith reports whether the node whose promotion began last has a standby among the running nodes, and enough for its rule.
func (r *Record) CanCommitWith(running []string) bool {
	rules := r.rules()
	if len(rules) == 0 {
		return false
	}
	rule, standbys := rules[0], except(running, rules[0].Primary)
	return len(standbys) > 0 && len(rule.Of)-len(rule.missing(standbys)) >= rule.Need
}
