package election

import (
	"fmt"
	"slices"
	"strings"
)

// Wish is the list that an administrator wants while all standbys are there: the parameter sync_standbys. The zero value is
// ANY 1 (*).
type Wish StandbyNames

// ParseWish reads one as PostgreSQL reads synchronous_standby_names.
func ParseWish(text string) (Wish, error) {
	names, err := ParseSynchronousStandbyNames(text)
	return Wish(names), err
}

// IsSet says that it is not the default.
func (w Wish) IsSet() bool { return w.Need > 0 }

// place is where a node stands in it, by its name or by *. Who does not, comes after all.
func (w Wish) place(node string) int {
	if at := slices.IndexFunc(w.Names, func(name string) bool { return isWildcard(name) || sameName(name, node) }); at >= 0 {
		return at
	}
	return len(w.Names)
}

// Rule is that of a primary whose standbys are all there. If the wish names too few of them, as when it names the primary itself,
// all count: a commit is not to be on fewer nodes for that.
func (w Wish) Rule(primary string, others []string) Rule {
	need := max(w.Need, 1)
	named := slices.DeleteFunc(slices.Clone(others), func(node string) bool { return w.place(node) == len(w.Names) })
	if len(named) < need {
		named = others
	}
	return Rule{Primary: primary, Need: min(need, len(named)), Of: named}
}

// Setting is the value of synchronous_standby_names for a rule that KeptRule reads, with the wish's method and order.
func (w Wish) Setting(r Rule) string {
	if r.IsAlone() || r.Need == 0 {
		return ""
	}
	names := slices.SortedStableFunc(slices.Values(r.Of), func(a, b string) int { return w.place(a) - w.place(b) })
	for i, name := range names {
		names[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	method := "ANY"
	if w.Priority {
		method = "FIRST"
	}
	return fmt.Sprintf("%s %d (%s)", method, r.Need, strings.Join(names, ", "))
}
