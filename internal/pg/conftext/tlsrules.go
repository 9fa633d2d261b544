package conftext

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// TLSRule is a line of pg_hba.conf by which the agent rejects another node's login without TLS. Agents publish its
// JSON.
//
// Such a line is told by its spelling, which names the database twice: a tool may move it away from any comment.
type TLSRule struct {
	Database string     `json:"database"`
	Role     string     `json:"role"`
	From     netip.Addr `json:"from"`
}

const tlsComment = "# The agent pgsqlms keeps the hostnossl lines that name a database twice: the nodes must use TLS.\n"

func (t TLSRule) line() string {
	return fmt.Sprintf(`hostnossl %[1]s,%[1]s "%s" %s reject`, t.Database, strings.ReplaceAll(t.Role, `"`, `""`),
		netip.PrefixFrom(t.From, t.From.BitLen()))
}

// canBeWritten reports whether the line would mean just this. Since PostgreSQL 16, a slash begins a regular expression
// even in quotes.
func (t TLSRule) canBeWritten() bool {
	return (t.Database == Replication || t.Database == "postgres") && t.From.IsValid() && t.Role != "" &&
		t.Role[0] != '/' && !strings.ContainsFunc(t.Role, unicode.IsControl)
}

// asTLSRule returns the agent's rule for the same login.
func (l Listed) asTLSRule() TLSRule {
	network, _ := netip.ParsePrefix(l.Address)
	database, _, _ := strings.Cut(l.Databases, ",")
	return TLSRule{Database: database, Role: l.Users, From: network.Addr()}
}

// IsTLSRule reports whether one of the agent's rules is listed like this.
func (l Listed) IsTLSRule() bool {
	t := l.asTLSRule()
	return t.canBeWritten() && l == ListedAs(t.line())
}

// asTLSRule reports whether the rule is one of the agent's.
func (r Rule) asTLSRule() (TLSRule, bool) {
	t := Listed{Databases: r.Databases, Users: dequote(r.Users), Address: r.Address}.asTLSRule()
	return t, !r.Disabled && t.canBeWritten() && r.Brief() == t.line()
}

// TLSRules returns those that a pg_hba.conf has.
func TLSRules(text string) (all []TLSRule) {
	for _, r := range Rules(text) {
		if t, is := r.asTLSRule(); is {
			all = append(all, t)
		}
	}
	return all
}

// WithTLSRules returns a pg_hba.conf that begins with these, and has no others.
func WithTLSRules(text string, rules []TLSRule) string {
	text = WithoutRules(strings.ReplaceAll(text, tlsComment, ""), func(r Rule) bool {
		_, is := r.asTLSRule()
		return is
	})
	var lines []string
	for _, t := range rules {
		if t.canBeWritten() {
			lines = append(lines, t.line()+"\n")
		}
	}
	if len(lines) == 0 {
		return text
	}
	slices.Sort(lines)
	return tlsComment + strings.Join(slices.Compact(lines), "") + text
}
