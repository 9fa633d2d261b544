package conftext

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/text/secret"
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

// checksumsMark begins the block's first line, which has a checksum of each rule. Ansible's module postgresql_pg_hba
// moves all comments to the top, and sorts the rules below them. That line then tells which rules have left the block.
const checksumsMark = "# checksums:"

func checksumOf(rule string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q", MeaningOf(rule))))
}

// checksums returns those in the block's first line.
func (f Found) checksums() (sums []string) {
	for _, line := range f.Lines {
		if listed, found := strings.CutPrefix(line, checksumsMark); found {
			sums = strings.Fields(listed)
		}
	}
	return sums
}

// strays returns the test for a rule that has left the block.
func (f Found) strays() func(rule string) bool {
	strays := f.checksums()
	for _, line := range f.Lines {
		strays = slices.DeleteFunc(strays, func(sum string) bool { return sum == checksumOf(line) })
	}
	return func(rule string) bool { return len(strays) > 0 && slices.Contains(strays, checksumOf(rule)) }
}

// ManagedStrays returns the test for a rule that has left the managed block of a pg_hba.conf.
func ManagedStrays(text string) func(rule string) bool {
	found, _ := Managed.Find(text) // with broken marks, there is no block
	return found.strays()
}

// withoutStrays returns the text around the block without the rules that have left the block.
func (f Found) withoutStrays() Found {
	isStray := f.strays()
	return f.WithoutRules(func(r Rule) bool { return isStray(r.Text) })
}

// EditedManagedRules returns the rules that the block has after somebody has added or removed one. written are those
// that the agent has put there. A missing block, that of another list, and a rule that it cannot hold are no such edit.
func EditedManagedRules(text string, written []string) (rules []string, isEdited bool) {
	found, _ := Managed.Find(text)
	lockOuts, written := splitLockOuts(written)
	if len(written) == 0 || !slices.Equal(found.checksums(), checksumsOf(written)) {
		return nil, false
	}
	for _, r := range Rules(strings.Join(found.Lines, "\n")) {
		if words := fields(joinLines(r.Text)); len(words) > 0 {
			rule, err := ManagedRule(strings.Join(words, " "))
			if err != nil {
				return nil, false
			}
			rules = append(rules, rule)
		}
	}
	isStray, outside := found.strays(), Rules(found.before+found.after)
	for _, rule := range written {
		isSame := func(r Rule) bool { return !r.Disabled && checksumOf(r.Text) == checksumOf(rule) }
		if isStray(rule) && slices.ContainsFunc(outside, isSame) {
			rules = append(rules, rule)
		}
	}
	sorted := func(rules []string) []string { return slices.Sorted(slices.Values(checksumsOf(rules))) }
	return append(lockOuts, rules...), !slices.Equal(sorted(rules), sorted(written))
}

func checksumsOf(rules []string) (sums []string) {
	for _, rule := range rules {
		sums = append(sums, checksumOf(rule))
	}
	return sums
}

// WithManagedRules returns a pg_hba.conf that has these rules in that block, and no such block without a rule. A new
// block goes before all rules but those for the nodes, because the first rule that matches decides. A LockOut goes
// before those, too.
func WithManagedRules(text string, rules []string) (string, error) {
	lockOuts, others := splitLockOuts(rules)
	text, err := withManagedBlock(WithoutRules(text, Rule.IsLockOut), others)
	return withLockOuts(text, lockOuts), err
}

func splitLockOuts(rules []string) (lockOuts, others []string) {
	for _, rule := range rules {
		if _, is := AsLockOut(rule); is {
			lockOuts = append(lockOuts, rule)
		} else {
			others = append(others, rule)
		}
	}
	return lockOuts, others
}

func withManagedBlock(text string, rules []string) (string, error) {
	found, err := Managed.Find(text)
	found = found.withoutStrays()
	lines := append([]string{checksumsMark + " " + strings.Join(checksumsOf(rules), " ")}, rules...)
	switch {
	case err != nil:
		return "", err
	case len(rules) == 0:
		return found.before + found.after, nil
	case found.Exists:
		return found.Replace(lines, Top), nil
	}
	nodes, err := Cluster.Find(text)
	if !nodes.Exists {
		return found.Move(lines, Top), err
	}
	return WithLineEnd(strings.TrimSuffix(text, nodes.after)) + Managed.Text(lines) + nodes.after, nil
}
