package conftext

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Rule is a line of pg_hba.conf, with the lines that continue it. Its fields are spelled as in the file. Only a rule
// for TCP has them all.
type Rule struct {
	Text     string // as in the file, without the last line end; empty for a new rule
	Disabled bool   // it is commented out

	Type, Databases, Users, Address, Method string
	Options                                 []string
}

// Rules splits the text of a pg_hba.conf. Empty lines and comments become rules too.
func Rules(text string) []Rule { return splitRules(text, true) }

// splitRules is Rules. continues says whether a backslash continues a line.
func splitRules(text string, continues bool) (rules []Rule) {
	whole := ""
	for line := range strings.Lines(text) {
		if whole += line; !continues || !strings.HasSuffix(strings.TrimRight(line, "\r\n"), `\`) {
			rules, whole = append(rules, parseRule(strings.TrimSuffix(whole, "\n"))), ""
		}
	}
	if whole != "" {
		rules = append(rules, parseRule(strings.TrimSuffix(whole, "\n")))
	}
	return rules
}

// WithoutRules returns the text of a pg_hba.conf without some rules. Comments stay.
func WithoutRules(text string, goes func(Rule) bool) string {
	var kept strings.Builder
	for _, r := range Rules(text) {
		line := text[:min(len(r.Text)+1, len(text))]
		if text = text[len(line):]; r.Disabled || r.Type == "" || !goes(r) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

var continuations = strings.NewReplacer("\\\r\n", "", "\\\n", "")

// joinLines returns a rule's text as one line.
func joinLines(text string) string {
	return continuations.Replace(text)
}

func parseRule(text string) Rule {
	line := strings.TrimSpace(joinLines(text))
	r := Rule{Text: text, Disabled: strings.HasPrefix(line, "#")}
	f := fields(strings.TrimLeft(line, "#"))
	if len(f) > 0 {
		r.Type = f[0]
	}
	if len(f) < 5 || !strings.HasPrefix(r.Type, "host") {
		return r
	}
	if _, err := netip.ParseAddr(f[4]); err == nil && len(f) > 5 {
		f = slices.Replace(f, 3, 5, WithPrefixLength(f[3], f[4]))
	}
	r.Databases, r.Users, r.Address, r.Method, r.Options = f[1], f[2], f[3], f[4], f[5:]
	return r
}

// WithPrefixLength returns an address and its netmask as one field.
func WithPrefixLength(address, netmask string) string {
	mask, _ := netip.ParseAddr(netmask)
	bits, _ := net.IPMask(mask.AsSlice()).Size()
	return fmt.Sprintf("%s/%d", address, bits)
}

// fields splits a line as next_token in hba.c does: double quotes protect blanks and #, and a comma continues a field.
func fields(line string) (all []string) {
	field, quoted := make([]byte, 0, len(line)), false
	for _, c := range []byte(line) {
		if c == '#' && !quoted {
			break
		}
		quoted = quoted != (c == '"')
		switch {
		case quoted || c != ' ' && c != '\t' && c != '\r':
			field = append(field, c)
		case len(field) > 0 && field[len(field)-1] != ',':
			all, field = append(all, string(field)), field[:0]
		}
	}
	if len(field) > 0 {
		all = append(all, string(field))
	}
	return all
}

// tokens splits a field at its commas outside double quotes.
func tokens(field string) (all []string) {
	start, quoted := 0, false
	for n, c := range field {
		if quoted = quoted != (c == '"'); c == ',' && !quoted {
			all, start = append(all, field[start:n]), n+1
		}
	}
	return slices.DeleteFunc(append(all, field[start:]), func(token string) bool { return token == "" })
}

// dequote returns the name that a token spells. Within double quotes, two of them stand for one.
func dequote(token string) string {
	parts := strings.Split(token, `"`)
	for n := 2; n < len(parts)-1; n += 2 {
		if parts[n] == "" {
			parts[n] = `"`
		}
	}
	return strings.Join(parts, "")
}

// Line returns the rule as it stands in the file, or is written to it.
func (r Rule) Line() string {
	if r.Text != "" || r.Address == "" {
		return r.Text
	}
	return fmt.Sprintf("%s  %-11s  %-18s  %-8s  %s", r.Type, r.Databases, r.Users, r.Address,
		strings.Join(append([]string{r.Method}, r.Options...), " "))
}

// Brief returns the rule for a message, without its options, which may hold a password.
func (r Rule) Brief() string {
	f := []string{r.Type, r.Databases, r.Users, r.Address, r.Method}
	if r.Address == "" {
		f = fields(strings.TrimLeft(joinLines(r.Text), " \t#"))
		f = f[:min(len(f), 4)]
	}
	return map[bool]string{true: "#"}[r.Disabled] + strings.Join(f, " ")
}

// At returns a new rule that is the same for another address.
func (r Rule) At(address string) Rule {
	r.Text, r.Address = "", address
	return r
}

// Allows reports whether the rule lets TCP connections authenticate.
func (r Rule) Allows() bool { return !r.Disabled && r.Address != "" && r.Method != "reject" }

// Rejects reports whether the rule rejects TCP connections.
func (r Rule) Rejects() bool { return !r.Disabled && r.Method == "reject" }

// Includes reports whether the line reads rules from other files, as PostgreSQL 16 can.
func (r Rule) Includes() bool { return !r.Disabled && strings.HasPrefix(dequote(r.Type), "include") }

// Network returns the rule's address if that is a range of IP addresses.
func (r Rule) Network() (netip.Prefix, bool) {
	network, err := netip.ParsePrefix(r.Address)
	return network.Masked(), err == nil
}

// ForReplication reports whether the rule applies to physical replication, which the keyword all does not.
func (r Rule) ForReplication() bool {
	return slices.Contains(strings.Split(r.Databases, ","), "replication")
}

// MayName reports whether the rule names a role, or may do so by a group, a file or a regular expression.
func (r Rule) MayName(role string) bool {
	return slices.ContainsFunc(strings.Split(r.Users, ","), func(user string) bool {
		name := strings.Trim(user, `"`)
		return user == "all" || name == role || strings.IndexAny(name, "+@/") == 0
	})
}

// MayOpen reports whether the rule names a database, or may do so by the role, a file or a regular expression.
func (r Rule) MayOpen(database string) bool {
	return slices.ContainsFunc(tokens(r.Databases), func(token string) bool {
		name := dequote(token)
		return slices.Contains([]string{"all", "sameuser", "samerole", "samegroup"}, token) || name == database ||
			strings.IndexAny(name, "@/") == 0
	})
}
