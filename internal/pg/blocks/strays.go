package blocks

import (
	"slices"

	"pgsqlms/internal/pg/conftext"
)

// Ansible's module postgresql_pg_hba moves all comments to the top of the file, and sorts the rules below them. So the
// rules of a block become strays. They still count as the block's, and stay where the module has put them.

// RulesCopy holds the lines of the blocks of pg_hba.conf as the file last had them.
type RulesCopy struct {
	Nodes   []string `json:"nodes,omitempty"`
	Clients []string `json:"clients,omitempty"`
	Strays  []string `json:"strays,omitempty"` // those of these lines that have left their block

	// OtherRules are the rules outside the blocks, in brief. Only a rule that has appeared since can be meant to
	// replace a block.
	OtherRules []string `json:"other_rules,omitempty"`
}

func (c RulesCopy) linesOf(block conftext.Block) []string {
	if block == conftext.Clients {
		return c.Clients
	}
	return c.Nodes
}

func isRule(r conftext.Rule) bool { return r.Allows() || r.Rejects() }

// isAmong returns the test for a rule that means the same as one of the lines.
func isAmong(lines []string) func(conftext.Rule) bool {
	meanings := map[conftext.Meaning]bool{}
	for _, line := range lines {
		if !conftext.Rules(line + "\n")[0].Disabled {
			meanings[conftext.MeaningOf(line)] = true
		}
	}
	return func(r conftext.Rule) bool { return isRule(r) && meanings[conftext.MeaningOf(r.Line())] }
}

// TakeBack counts the strays of a block as inside it, and returns their lines. Beside a block that still has rules, a
// line that the copy has for it may be the administrator's twin, unless it is a known stray.
func (f *RulesFile) TakeBack(block conftext.Block, last RulesCopy) []string {
	sorted := !slices.ContainsFunc(f.Inside, isRule)
	wasInBlock, wasStray := isAmong(last.linesOf(block)), isAmong(last.Strays)
	isStray := func(r conftext.Rule) bool { return f.Exists && wasInBlock(r) && (sorted || wasStray(r)) }
	strays := slices.DeleteFunc(slices.Concat(f.Above, f.Below), func(r conftext.Rule) bool { return !isStray(r) })
	f.Inside = append(f.Inside, strays...)
	f.Above, f.Below = slices.DeleteFunc(f.Above, isStray), slices.DeleteFunc(f.Below, isStray)
	return LinesOf(strays)
}

// With returns the text that has these rules for the block. A block that has lost all its rules returns to its place,
// since at the top, the rule for a network would override all others.
func (f RulesFile) With(rules []conftext.Rule, strays []string, place conftext.Place) string {
	found := f.WithoutRules(func(r conftext.Rule) bool { return isAmong(strays)(r) && !isAmong(LinesOf(rules))(r) })
	lines := LinesOf(slices.DeleteFunc(slices.Clone(rules), isAmong(strays)))
	if len(f.Lines) == 0 {
		return found.Move(lines, place)
	}
	return found.Replace(lines, place)
}

// After returns the copy of the blocks in a text, of which c is the last copy. OtherRules is left to the caller.
func (c RulesCopy) After(text string) (next RulesCopy) {
	linesIn := func(block conftext.Block) []string {
		f, _ := SplitRules(block, text) // the edit of that block reports broken marks
		strays := f.TakeBack(block, c)
		next.Strays = append(next.Strays, strays...)
		return append(f.Lines, strays...)
	}
	next.Nodes = linesIn(conftext.Cluster)
	next.Clients = linesIn(conftext.Clients)
	return next
}

// WithoutStrays returns the text without those rules of a role that have left the block for the nodes.
func (c RulesCopy) WithoutStrays(text, role string) string {
	f, _ := SplitRules(conftext.Cluster, text)
	isStray := isAmong(f.TakeBack(conftext.Cluster, c))
	return conftext.WithoutRules(text, func(r conftext.Rule) bool { return isStray(r) && r.Users == role })
}
