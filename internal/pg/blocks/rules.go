package blocks

import (
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// RulesFile is a pg_hba.conf, split at one of its blocks.
type RulesFile struct {
	conftext.Found
	Above, Inside, Below []conftext.Rule
}

func SplitRules(block conftext.Block, text string) (RulesFile, error) {
	found, err := block.Find(text)
	above, below := found.Around()
	f := RulesFile{Found: found, Above: conftext.Rules(above), Below: conftext.Rules(below)}
	if len(found.Lines) > 0 {
		f.Inside = conftext.Rules(strings.Join(found.Lines, "\n") + "\n")
	}
	return f, err
}

func (f RulesFile) All() []conftext.Rule { return slices.Concat(f.Above, f.Inside, f.Below) }

func LinesOf(rules []conftext.Rule) (lines []string) {
	for _, r := range rules {
		lines = append(lines, r.Line())
	}
	return lines
}

func BriefsOf[R interface{ Brief() string }](rules []R) (briefs []string) {
	for _, r := range rules {
		briefs = append(briefs, r.Brief())
	}
	return briefs
}

// Without returns the entries that are none of those in briefs.
func Without(entries []conftext.Entry, briefs []string) []conftext.Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e conftext.Entry) bool {
		return slices.Contains(briefs, e.Brief())
	})
}

// FirstLine returns the first rule that matches. It reports whether there is one.
func FirstLine(rules []conftext.Rule, matches func(conftext.Rule) bool) (string, bool) {
	if n := slices.IndexFunc(rules, matches); n >= 0 {
		return rules[n].Brief(), true
	}
	return "", false
}

func IsLoopback(r conftext.Rule) bool {
	network, _ := r.Network()
	return network.Addr().IsLoopback() || r.Address == "localhost" || r.Address == "samehost"
}

func IsForAll(r conftext.Rule) bool { return r.Databases == "all" && r.Users == "all" }

// IsForNodes reports whether a rule decides on replication by the role of the nodes.
func IsForNodes(r conftext.Rule) bool {
	return !r.Disabled && r.ForReplication() && r.MayName(query.ReplicationRole) && !r.IsLockOut()
}

// IsWithin reports whether a network is another one, or a part of it.
func IsWithin(inner, outer netip.Prefix) bool {
	return outer.Contains(inner.Addr()) && inner.Bits() >= outer.Bits()
}

// DecidedOutside returns a line outside the block that a new rule for a network would override, or whose demands it
// would let clients evade. It reports whether there is one.
func DecidedOutside(f RulesFile, network netip.Prefix) (string, bool) {
	line, found := FirstLine(f.Below, func(r conftext.Rule) bool {
		own, known := r.Network()
		return r.Rejects() && !r.ForReplication() && known && IsWithin(own, network)
	})
	if found {
		return line, true
	}
	return FirstLine(slices.Concat(f.Above, f.Below), func(r conftext.Rule) bool {
		own, known := r.Network()
		if !r.Allows() || r.Method == "trust" || r.ForReplication() || r.Users == query.ReplicationRole ||
			IsLoopback(r) {
			return r.Includes() && !f.Exists
		}
		return own == network || IsForAll(r) && (!known || own.Overlaps(network))
	})
}
