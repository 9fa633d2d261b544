package election

import (
	"fmt"
	"slices"
)

// Rule says which standbys must confirm a primary's commits: any Need of the standbys in Of. Need 0 is asynchronous
// replication.
type Rule struct {
	Primary string
	Need    int
	Of      []string // application names; a cluster node's is its node name
}

// RuleFor derives the rule from a primary's synchronous_standby_names. nodes are the nodes of the cluster. For
// connected, pass the application names whose sync_state is not async.
//
// FIRST k counts like ANY k: it uses the first k connected standbys of the list, so over time they may be any k.
// Example: n1 has FIRST 1 (n2, n3). n2 is disconnected for a moment, and only n3 confirms a commit. Then n1 is lost.
// The vote of n2 is not enough, although n2 comes first.
func RuleFor(setting, primary string, nodes, connected []string) (Rule, error) {
	parsed, err := ParseSynchronousStandbyNames(setting)
	if err != nil {
		return Rule{}, err
	}
	rule := Rule{Primary: primary, Need: parsed.Need}
	if rule.Need == 0 {
		return rule, nil
	}
	// The entry * matches every standby: the cluster's other nodes, and whatever else is connected now. Example: n1 has
	// ANY 1 (*), only n3 confirms a commit, and n1 is lost. If the rule did not name n3, then n2 would be elected
	// without the commit.
	names := slices.DeleteFunc(slices.Clone(parsed.Names), isWildcard)
	if len(names) < len(parsed.Names) {
		names = slices.Concat(nodes, names, connected)
	}
	for _, name := range names {
		// A primary does not replicate from itself. Example: all nodes have ANY 1 (n1, n2, n3), and the primary n1 is
		// lost. If n1 counted as its own standby, the election would wait for n1. A standby that is connected under the
		// primary's name does confirm commits, so the name then stays.
		isPrimaryItself := sameName(name, primary) && !containsName(connected, primary)
		if !isPrimaryItself && !containsName(rule.Of, name) {
			rule.Of = append(rule.Of, spelledAs(nodes, name))
		}
	}
	return rule, nil
}

func isWildcard(name string) bool { return name == "*" }

// spelledAs returns name as the cluster spells it: N2 becomes n2 if that is a node. Any other name is unchanged.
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

// lower converts ASCII letters to lower case. PostgreSQL also converts the locale's single-byte letters. Names that
// differ only in the case of a letter outside ASCII count as two here, which requires more votes, never fewer.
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
func (r Rule) Same(other Rule) bool {
	sameStandbys := len(r.Of) == len(other.Of) && subset(r.Of, other.Of)
	return sameName(r.Primary, other.Primary) && r.Need == other.Need && sameStandbys
}

func subset(names, of []string) bool {
	return !slices.ContainsFunc(names, func(n string) bool { return !containsName(of, n) })
}

// settledBy reports whether every commit that was acknowledged under this rule is on at least one of the voters. An
// acknowledged commit is on the primary, and on Need of the standbys in Of. So the primary's vote is enough, and so are
// the votes of enough standbys. An asynchronous rule promises nothing, and needs no vote.
func (r Rule) settledBy(voters []string) bool {
	return r.Need == 0 || containsName(voters, r.Primary) || r.votesShort(voters) <= 0
}

// votesShort returns how many more standbys of Of must vote to settle the rule. Fewer than Need standbys may be
// missing, or the missing standbys could be just the ones that have confirmed the last commit (R + W > N).
//
// Example: n1 needs 1 of n2, n3. Only n3 confirms a commit, and then n1 and n3 are lost. The vote of n2 is one short:
// n2 would be promoted without the commit. If n1 needs 2 of n2, n3, the vote of n2 is enough.
func (r Rule) votesShort(voters []string) int {
	return len(r.missing(voters)) - r.Need + 1
}

// missing returns the standbys of the rule that are not among the voters.
func (r Rule) missing(voters []string) []string { return except(r.Of, voters...) }

// covers reports whether any votes that settle r also settle other, for the commits that were acknowledged under other
// and that r's primary has. A record that has r then need not keep other.
//
// Example: n1 needed 1 of n2, n3. Its successor n2 needs 1 of n1, n3. An election by the new rule has the vote of n2,
// which has all the old commits, or the votes of both n1 and n3. So the new rule covers the old rule.
func (r Rule) covers(other Rule) bool {
	wasAloneItself := other.IsAlone() && sameName(other.Primary, r.Primary)
	switch {
	case r.IsAlone():
		// Nothing is settled without the vote of a primary that is alone, and that primary has all the commits.
		return true
	case other.Need == 0:
		// Asynchronous commits were promised nothing.
		return true
	case r.Need == 0:
		// Any votes settle an asynchronous rule.
		return false
	case wasAloneItself:
		// Example: n1 acknowledges a commit alone. Then it needs 1 of n2, and is lost before n2 has received the
		// commit. The vote of n2 settles the new rule, but only n1 has the commit.
		return false
	}
	// An old commit is on at least other.Need of the old rule's nodes besides r's primary. Votes that settle r lack
	// fewer than r.Need of r's standbys. The two sets are sure to overlap if both of these hold:
	//
	//   - r names every node that other named. "n1 needs 1 of n2" does not cover "n1 needs 1 of n2, n3": the vote of n2
	//     settles it, although only n3 may have confirmed an old commit.
	//   - r needs no more confirmations than other. "n1 needs 2 of n2, n3" does not cover "n1 needs 1 of n2, n3", for
	//     the same reason.
	nodes, otherNodes := append([]string{r.Primary}, r.Of...), append([]string{other.Primary}, other.Of...)
	return r.Need <= other.Need && subset(otherNodes, nodes)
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

// except returns the names that are not among others, by sameName.
func except(names []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return containsName(others, n) })
}
