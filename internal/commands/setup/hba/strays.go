package hba

import (
	"fmt"
	"net/netip"
	"slices"

	"pgsqlms/internal/pg/conftext"
)

// Ansible's module postgresql_pg_hba moves all comments to the top of the file, and sorts the rules below them. So the
// rules of a block become strays. They still count as the block's, and stay where the module has put them.

func (c RulesCopy) linesOf(block conftext.Block) []string {
	if block == conftext.Clients {
		return c.Clients
	}
	return c.Nodes
}

func isRule(r conftext.Rule) bool { return r.Allows() || r.Rejects() }

// isAmong returns the test for a rule that means the same as one of the lines.
func isAmong(lines []string) func(conftext.Rule) bool {
	return func(r conftext.Rule) bool {
		return isRule(r) && slices.ContainsFunc(lines, func(line string) bool {
			return !conftext.Rules(line + "\n")[0].Disabled && conftext.MeaningOf(line) == conftext.MeaningOf(r.Line())
		})
	}
}

// takeBack counts the strays of a block as inside it, and returns their lines. Beside a block that still has rules, a
// line that the copy has for it may be the administrator's twin, unless it is a known stray.
func (f *hbaFile) takeBack(block conftext.Block, last RulesCopy) []string {
	sorted := !slices.ContainsFunc(f.inside, isRule)
	isStray := func(r conftext.Rule) bool {
		return f.Exists && isAmong(last.linesOf(block))(r) && (sorted || isAmong(last.Strays)(r))
	}
	strays := slices.DeleteFunc(slices.Concat(f.above, f.below), func(r conftext.Rule) bool { return !isStray(r) })
	f.inside = append(f.inside, strays...)
	f.above, f.below = slices.DeleteFunc(f.above, isStray), slices.DeleteFunc(f.below, isStray)
	return linesOf(strays)
}

// with returns the text that has these rules for the block. A block that has lost all its rules returns to its place,
// since at the top, the rule for a network would override all others.
func (f hbaFile) with(rules []conftext.Rule, strays []string, place conftext.Place) string {
	found := f.WithoutRules(func(r conftext.Rule) bool { return isAmong(strays)(r) && !isAmong(linesOf(rules))(r) })
	lines := linesOf(slices.DeleteFunc(slices.Clone(rules), isAmong(strays)))
	if len(f.Lines) == 0 {
		return found.Move(lines, place)
	}
	return found.Replace(lines, place)
}

// After returns the copy of the blocks in a text, of which c is the last copy. OtherRules is left to the caller.
func (c RulesCopy) After(text string) (next RulesCopy) {
	linesIn := func(block conftext.Block) []string {
		f, _ := splitRules(block, text) // the edit of that block reports broken marks
		strays := f.takeBack(block, c)
		next.Strays = append(next.Strays, strays...)
		return append(f.Lines, strays...)
	}
	next.Nodes = linesIn(conftext.Cluster)
	next.Clients = linesIn(conftext.Clients)
	return next
}

// WithoutStrays returns the text without those rules of a role that have left the block for the nodes.
func (c RulesCopy) WithoutStrays(text, role string) string {
	f, _ := splitRules(conftext.Cluster, text)
	isStray := isAmong(f.takeBack(conftext.Cluster, c))
	return conftext.WithoutRules(text, func(r conftext.Rule) bool { return isStray(r) && r.Users == role })
}

// warnOfFormerClients names the rules that still admit a network which --clients leaves out. If the block has lost its
// rules and no copy has them, any network may be a former one.
func (h Editor) warnOfFormerClients(on Occasion, named []netip.Prefix) {
	f, _ := splitRules(conftext.Clients, on.Text) // the edit reports its errors
	f.takeBack(conftext.Clients, on.Last)
	unknown := f.Exists && len(f.inside) == 0
	admitsFormer := func(r conftext.Rule) bool {
		return unknown && isWithdrawn(r, named) || slices.ContainsFunc(f.inside, func(old conftext.Rule) bool {
			former, _ := old.Network()
			some, _ := h.covers(r, former)
			return some && isWithdrawn(old, named)
		})
	}
	for _, r := range slices.Concat(f.above, f.below) {
		if r.Allows() && isForAll(r) && !isLoopback(r) && admitsFormer(r) {
			h.Checks.Warn(checkAccess, "",
				fmt.Sprintf("the line %q in %s stays, and admits clients that --clients leaves out", r.Brief(),
					h.Layout.HBAFile),
				"no such line", "if they should be locked out, delete that line, and reload PostgreSQL")
		}
	}
}
