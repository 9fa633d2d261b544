package hba

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// The administrator may tighten the rules that init has written to pg_hba.conf. So a later run changes none of them,
// and gives a further address the rules that the others have.

// SCRAM is the method of the usual rules.
const SCRAM = "scram-sha-256"

// The rules of a first run, without their address.
var (
	nodeRules = []conftext.Rule{
		{Type: "host", Databases: "replication", Users: query.ReplicationRole, Method: SCRAM},
		{Type: "host", Databases: "postgres", Users: query.ReplicationRole, Method: SCRAM},
	}
	clientRules = []conftext.Rule{{Type: "host", Databases: "all", Users: "all", Method: SCRAM}}

	// notFromItself keeps a standby from replicating from itself while it has the virtual IP.
	notFromItself = conftext.Rule{
		Type: "host", Databases: "replication", Users: query.ReplicationRole, Address: "samehost", Method: "reject",
	}
)

// hbaFile is a pg_hba.conf, split at one of its blocks.
type hbaFile struct {
	conftext.Found
	above, inside, below []conftext.Rule
}

func splitRules(block conftext.Block, text string) (hbaFile, error) {
	found, err := block.Find(text)
	above, below := found.Around()
	f := hbaFile{Found: found, above: conftext.Rules(above), below: conftext.Rules(below)}
	if len(found.Lines) > 0 {
		f.inside = conftext.Rules(strings.Join(found.Lines, "\n") + "\n")
	}
	return f, err
}

func (f hbaFile) all() []conftext.Rule { return slices.Concat(f.above, f.inside, f.below) }

// admission is what a block should hold.
type admission struct {
	rules    []conftext.Rule
	withheld []withheld
	removed  []string // the networks that lose a rule
}

// withheld is a node or network that gets no rule, because that might undo a decision of the administrator.
type withheld struct {
	name    string
	because string // the line that shows the decision; empty if that is the lack of one
}

func linesOf(rules []conftext.Rule) (lines []string) {
	for _, r := range rules {
		lines = append(lines, r.Line())
	}
	return lines
}

func rulesAt(model []conftext.Rule, addresses ...string) (rules []conftext.Rule) {
	for _, address := range addresses {
		for _, r := range model {
			rules = append(rules, r.At(address))
		}
	}
	return rules
}

var errRulesDiffer = errors.New(
	"its rules differ from address to address, so it is not known which a further address should get")

// modelOf returns the rules for a further address: those of the addresses whose rules are not the usual ones, and
// otherwise these. It returns none if no rule allows anything.
func modelOf(rules, usual []conftext.Rule) (model []conftext.Rule, err error) {
	same := func(a, b []conftext.Rule) bool {
		return slices.Equal(linesOf(rulesAt(a, "all")), linesOf(rulesAt(b, "all")))
	}
	for _, allowing := range rules {
		if !allowing.Allows() {
			continue
		}
		var own []conftext.Rule
		for _, r := range rules {
			if r.Address == allowing.Address && !r.Disabled {
				own = append(own, atLeastUsual(r))
			}
		}
		switch {
		case model == nil || same(model, usual):
			model = own
		case !same(own, model) && !same(own, usual):
			return nil, errRulesDiffer
		}
	}
	return model, nil
}

// atLeastUsual returns a rule without what is weaker than in the usual ones: an exception for one address is not handed
// on.
func atLeastUsual(r conftext.Rule) conftext.Rule {
	if slices.Contains([]string{"trust", "password", "md5", "ident"}, r.Method) {
		r.Method = SCRAM
		r.Options = slices.DeleteFunc(slices.Clone(r.Options), func(option string) bool {
			return !strings.HasPrefix(option, "client")
		})
	}
	if r.Allows() && strings.HasPrefix(r.Type, "hostno") {
		r.Type = "host"
	}
	return r
}

// usualIn returns the usual rules for a file that has no model for them: with TLS, if any of its rules demands that.
func usualIn(f hbaFile, usual []conftext.Rule) []conftext.Rule {
	return withTLS(usual, slices.ContainsFunc(f.all(), func(r conftext.Rule) bool {
		return r.Allows() && r.Type == "hostssl"
	}))
}

func isLoopback(r conftext.Rule) bool {
	network, _ := r.Network()
	return network.Addr().IsLoopback() || r.Address == "localhost" || r.Address == "samehost"
}

// firstLine returns the first rule that matches. It reports whether there is one.
func firstLine(rules []conftext.Rule, matches func(conftext.Rule) bool) (string, bool) {
	if n := slices.IndexFunc(rules, matches); n >= 0 {
		return rules[n].Brief(), true
	}
	return "", false
}

// isWithin reports whether a network is another one, or a part of it.
func isWithin(inner, outer netip.Prefix) bool {
	return outer.Contains(inner.Addr()) && inner.Bits() >= outer.Bits()
}
