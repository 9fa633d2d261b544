package conftext

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/secret"
)

// Managed is the block of pg_hba.conf in which the agent keeps the rules for all nodes.
const Managed Block = "pgsqlms config"

var connectionTypes = []string{"local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc"}

// ManagedRule returns a rule with single blanks, or why that block cannot hold it. Its errors quote nothing of the
// rule.
func ManagedRule(text string) (string, error) {
	const byHand = "; to do: write the rule into pg_hba.conf on each node"
	f, plain := fields(text), strings.ToLower(strings.ReplaceAll(text, `"`, ""))
	switch {
	case secret.In(plain), strings.Contains(plain, "ldapbindpass"), strings.Contains(plain, "radiussecret"):
		return "", errors.New("found a secret, expected none: it would be in the CIB and in Pacemaker's log" + byHand)
	case strings.ContainsFunc(text, func(r rune) bool {
		return r < ' ' && r != '\t' || r > '~'
	}), strings.ContainsAny(text, "#;"):
		return "",
			errors.New(
				"found #, a semicolon or a special character, expected one line of printable ASCII without a comment")
	case len(f) < 4, !slices.Contains(connectionTypes, f[0]), strings.Count(text, `"`)%2 == 1,
		strings.HasSuffix(f[len(f)-1], `\`):
		return "",
			errors.New("expected a whole rule as one argument, as in 'host shop shop 192.0.2.0/24 scram-sha-256'")
	case slices.ContainsFunc(tokens(strings.Join(f, ",")), func(token string) bool { return token[0] == '@' }):
		return "", errors.New("found an @file, expected names: a node without that file would not start" + byHand)
	}
	return strings.Join(f, " "), nil
}

// HasInnerQuote reports whether a rule has a name such as al"l". PostgreSQL takes a name for quoted only if it begins
// with a quote (next_token in hba.c), so that one is the keyword. A group, as in +"My Group", is none.
func HasInnerQuote(rule string) bool {
	f := fields(rule)
	return slices.ContainsFunc(tokens(strings.Join(f[:min(len(f), 4)], ",")), func(token string) bool {
		return token[0] != '"' && token[0] != '+' && strings.Contains(token, `"`)
	})
}

// WithManagedRules returns a pg_hba.conf that has these rules in that block, and no such block without a rule. A new
// block goes before all rules but those for the nodes, because the first rule that matches decides.
func WithManagedRules(text string, rules []string) (string, error) {
	found, err := Managed.Find(text)
	switch {
	case err != nil:
		return "", err
	case len(rules) == 0:
		return found.before + found.after, nil
	case found.Exists:
		return found.Replace(rules, Top), nil
	}
	nodes, err := Cluster.Find(text)
	if !nodes.Exists {
		return found.Move(rules, Top), err
	}
	return WithLineEnd(strings.TrimSuffix(text, nodes.after)) + Managed.Text(rules) + nodes.after, nil
}
