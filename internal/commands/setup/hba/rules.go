package hba

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/pg/blocks"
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
		return slices.Equal(blocks.LinesOf(rulesAt(a, "all")), blocks.LinesOf(rulesAt(b, "all")))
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
func usualIn(f blocks.RulesFile, usual []conftext.Rule) []conftext.Rule {
	return withTLS(usual, slices.ContainsFunc(f.All(), func(r conftext.Rule) bool {
		return r.Allows() && r.Type == "hostssl"
	}))
}
