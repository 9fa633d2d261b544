package hba

import (
	"fmt"
	"slices"

	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
)

// withTLS returns the rules as hostssl rules if that is required.
func withTLS(rules []conftext.Rule, required bool) []conftext.Rule {
	rules = slices.Clone(rules)
	if required {
		for n := range rules {
			rules[n].Type = "hostssl"
		}
	}
	return rules
}

// admitsWithoutTLS reports whether a rule lets another machine log in without encryption.
func admitsWithoutTLS(r conftext.Rule) bool {
	return r.Allows() && !blocks.IsLoopback(r) && r.Type != "hostssl" && r.Type != "hostgssenc"
}

// CheckTLS checks that the instance can demand TLS, and names the lines that do not. No run changes an existing rule,
// so such a line in a block is refused.
func (h Editor) CheckTLS() {
	if h.SSL != "on" {
		h.Checks.Fail(checkAccess, "", "--require-tls finds no instance with ssl=on", "an instance with a certificate",
			"create the instance if there is none; set ssl, ssl_cert_file and ssl_key_file in its postgresql.conf")
		return
	}
	for _, block := range []conftext.Block{conftext.Cluster, conftext.Clients} {
		f, _ := blocks.SplitRules(block, h.Current().Text) // the edit of that block reports its errors
		if line, found := blocks.FirstLine(f.Inside, admitsWithoutTLS); found {
			h.Checks.Fail(checkAccess, "", fmt.Sprintf("%s has the line %q of an earlier run", h.Layout.HBAFile, line),
				"hostssl, as --require-tls says",
				"on every node, write hostssl in such lines, add sslmode=require to primary_conninfo, and reload "+
					"PostgreSQL")
		}
	}
	outside, _ := h.RulesOutsideBlocks() // CheckRuleOrder reports that error
	for _, e := range outside {
		if admitsWithoutTLS(e.Rule) {
			h.Ignore(checkAccess, fmt.Sprintf("the line %q in %s admits clients without TLS", e.Brief(),
				e.File), "hostssl, as --require-tls says",
				"change that line, and reload PostgreSQL")
		}
	}
}
