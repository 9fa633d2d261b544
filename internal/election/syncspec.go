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
func (w SyncSpec) IsSet() bool { return w.Need > 0 }

// HasName reports whether the list has a node's name. The entry * is none.
func (w SyncSpec) HasName(node string) bool { return containsName(w.Names, node) }

// Eligible returns others without the excluded nodes. If too few are left, it returns all of others: to exclude a node must not
// put a commit on fewer nodes.
func (w SyncSpec) Eligible(others, excluded []string) []string {
	if left := except(others, excluded...); len(left) >= max(w.Need, 1) {
		return left
	}
	return others
}

// index returns the index at which the list matches node, by name or by *. A node that does not match comes last.
func (w SyncSpec) index(node string) int {
	if at := slices.IndexFunc(w.Names, func(name string) bool { return isWildcard(name) || sameName(name, node) }); at >= 0 {
		return at
	}
	return len(w.Names)
}

// Rule returns the rule for a primary whose standbys are all available. If the list names too few of them, for example
// because it names the primary itself, all standbys count: that must not put a commit on fewer nodes.
func (w SyncSpec) Rule(primary string, others []string) Rule {
	need := max(w.Need, 1)
	named := slices.DeleteFunc(slices.Clone(others), func(node string) bool { return w.index(node) == len(w.Names) })
	if len(named) < need {
		named = others
	}
	return Rule{Primary: primary, Need: min(need, len(named)), Of: named}
}

// Setting returns the value of synchronous_standby_names from which KeptRule derives r, with this list's method and order.
func (w SyncSpec) Setting(r Rule) string {
	if r.IsAlone() || r.Need == 0 {
		return ""
	}
	names := slices.SortedStableFunc(slices.Values(r.Of), func(a, b string) int { return w.index(a) - w.index(b) })
	for i, name := range names {
		names[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	method := "ANY"
	if w.Priority {
		method = "FIRST"
	}
	return fmt.Sprintf("%s %d (%s)", method, r.Need, strings.Join(names, ", "))
}
