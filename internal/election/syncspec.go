package election

import (
	"fmt"
	"slices"
	"strings"
)

// SyncSpec is the list of synchronous standbys that the administrator wants while all are available: the parameter
// sync_standbys. The zero value is ANY 1 (*).
type SyncSpec StandbyNames

// ParseSyncSpec parses the parameter sync_standbys, which has the syntax of synchronous_standby_names.
func ParseSyncSpec(text string) (SyncSpec, error) {
	names, err := ParseSynchronousStandbyNames(text)
	return SyncSpec(names), err
}

// IsSet reports whether the list differs from the zero value.
func (spec SyncSpec) IsSet() bool { return spec.Need > 0 }

// HasName reports whether the list has a node's name. The entry * is not a name.
func (spec SyncSpec) HasName(node string) bool { return containsName(spec.Names, node) }

// Eligible returns others without the excluded nodes. If too few are left, it returns all of others: to exclude a node
// must not put a commit on fewer nodes.
//
// Example: sync_standbys is ANY 2 (*), n1 is the primary, and n3 is excluded. Without n3, commits would wait for n2
// only, and be gone if n1 and n2 were lost.
func (spec SyncSpec) Eligible(others, excluded []string) []string {
	if left := except(others, excluded...); len(left) >= max(spec.Need, 1) {
		return left
	}
	return others
}

// index returns the index at which the list matches node, by name or by *. A node that does not match comes last.
func (spec SyncSpec) index(node string) int {
	matches := func(name string) bool { return isWildcard(name) || sameName(name, node) }
	if at := slices.IndexFunc(spec.Names, matches); at >= 0 {
		return at
	}
	return len(spec.Names)
}

// Rule returns the rule for a primary whose standbys are all available.
func (spec SyncSpec) Rule(primary string, others []string) Rule {
	need := max(spec.Need, 1)
	isUnnamed := func(node string) bool { return spec.index(node) == len(spec.Names) }
	named := slices.DeleteFunc(slices.Clone(others), isUnnamed)

	// If the list names too few standbys, all standbys count. Example: sync_standbys is ANY 1 (n2), and n2 is promoted.
	// The list now names no standby, but a failover must not put commits on fewer nodes. So n2 needs 1 of n1, n3.
	if len(named) < need {
		named = others
	}
	return Rule{Primary: primary, Need: min(need, len(named)), Of: named}
}

// Setting returns the value of synchronous_standby_names from which KeptRule derives rule, with this list's method and
// order. With sync_standbys FIRST 1 (n3, *), the rule "n1 needs 1 of n2, n3" becomes FIRST 1 ("n3", "n2").
func (spec SyncSpec) Setting(rule Rule) string {
	if rule.IsAlone() || rule.Need == 0 {
		return ""
	}
	inListOrder := func(a, b string) int { return spec.index(a) - spec.index(b) }
	names := slices.SortedStableFunc(slices.Values(rule.Of), inListOrder)
	for i, name := range names {
		names[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	method := "ANY"
	if spec.Priority {
		method = "FIRST"
	}
	return fmt.Sprintf("%s %d (%s)", method, rule.Need, strings.Join(names, ", "))
}
