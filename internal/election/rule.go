package election

import (
	"fmt"
	"slices"
)

// Rule says which standbys must confirm a primary's commits: any Need of those in Of. Need 0 is asynchronous replication.
type Rule struct {
	Primary string
	Need    int
	Of      []string // application names; a cluster node's is its node name
}

// RuleFor derives the rule from a primary's synchronous_standby_names.
//
// FIRST k counts like ANY k: it uses the first k connected standbys of the list, so over time they may be any k. The entry
// * matches every standby, that is, the cluster's other nodes and whatever else is connected now. For connected, pass the
// application names whose sync_state is not async. A primary does not replicate from itself, so its own name in the list
// is ignored, unless a standby is connected under that name.
func RuleFor(setting, primary string, nodes, connected []string) (Rule, error) {
	parsed, err := ParseSynchronousStandbyNames(setting)
	if err != nil {
		return Rule{}, err
	}
	r := Rule{Primary: primary, Need: parsed.Need}
	if r.Need == 0 {
		return r, nil
	}
	names := slices.DeleteFunc(slices.Clone(parsed.Names), isWildcard)
	if len(names) < len(parsed.Names) {
		names = slices.Concat(nodes, names, connected)
	}
	for _, name := range names {
		own := sameName(name, primary) && !containsName(connected, primary)
		if !own && !containsName(r.Of, name) {
			r.Of = append(r.Of, spelledAs(nodes, name))
		}
	}
	return r, nil
}

func isWildcard(name string) bool { return name == "*" }

func spelledAs(nodes []string, name string) string {
	for _, node := range nodes {
		if sameName(node, name) {
			return node
		}
	}
	return name
}

// sameName compares two names as PostgreSQL does (pg_strcasecmp in syncrep.c): ignoring the case of ASCII letters.
func sameName(a, b string) bool { return lower(a) == lower(b) }

// lower converts ASCII letters to lower case. PostgreSQL also converts the locale's single-byte letters. Names that differ
// only in the case of such a letter count as two here, which requires more votes, never fewer.
func lower(s string) string {
	b := []byte(s) // a name may be anything, and need not be UTF-8
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

func containsName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return sameName(n, name) })
}

// String prints the rule for people, as in "n1 needs 1 of n2, n3".
func (r Rule) String() string {
	if r.Need == 0 {
		return fmt.Sprintf("%s waits for no standby", nameText(r.Primary))
	}
	if r.IsAlone() {
		return fmt.Sprintf("%s is alone", nameText(r.Primary))
	}
	return fmt.Sprintf("%s needs %d of %s", nameText(r.Primary), r.Need, join(r.Of, ", "))
}

// Same reports whether two rules are equal, ignoring the order of the standbys.
func (r Rule) Same(o Rule) bool {
	return sameName(r.Primary, o.Primary) && r.Need == o.Need && len(r.Of) == len(o.Of) && subset(r.Of, o.Of)
}

func subset(names, of []string) bool {
	return !slices.ContainsFunc(names, func(n string) bool { return !containsName(of, n) })
}

// settledBy reports whether every commit acknowledged under this rule is on at least one of the voters (R + W > N). Such a
// commit is on the primary, and on Need of the standbys in Of.
func (r Rule) settledBy(voters []string) bool {
	return r.Need == 0 || containsName(voters, r.Primary) || r.votesShort(voters) <= 0
}

// votesShort returns how many more standbys of Of must vote to settle the rule.
func (r Rule) votesShort(voters []string) int {
	return len(r.missing(voters)) - r.Need + 1
}

// missing returns the standbys of the rule that are not among the voters.
func (r Rule) missing(voters []string) []string { return except(r.Of, voters...) }

// covers reports whether any votes that settle r also settle o, for the commits that o acknowledged earlier and that r's
// primary has. That is so if r names all nodes that o named, and needs no more confirmations: such a commit is on at least
// o.Need of those nodes besides r's primary, and votes that settle r lack fewer than r.Need of them.
//
// A rule of a primary that is alone covers every other: nothing is settled without that primary's vote, and it has all the
// commits. In turn, no standby's vote can make up for what it acknowledged alone.
func (r Rule) covers(o Rule) bool {
	switch {
	case r.IsAlone() || o.Need == 0:
		return true
	case r.Need == 0 || o.IsAlone() && sameName(o.Primary, r.Primary):
		return false
	}
	mine, theirs := append([]string{r.Primary}, r.Of...), append([]string{o.Primary}, o.Of...)
	return r.Need <= o.Need && subset(theirs, mine)
}

// union returns the names of all lists, each once, in the order of their first occurrence.
func union(lists ...[]string) (all []string) {
	for _, name := range slices.Concat(lists...) {
		if !containsName(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// except returns the names that are not among others.
func except(names []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return containsName(others, n) })
}
