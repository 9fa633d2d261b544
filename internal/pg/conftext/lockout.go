package conftext

import (
	"fmt"
	"net/netip"
	"strings"
)

// LockOut is a rule of pg_hba.conf that rejects every login of the nodes' role from a removed machine.
//
// Like a TLSRule, it is told by its spelling, which names a database twice. It stands above the rules for the nodes.
type LockOut struct {
	Role string
	From netip.Addr
}

// Line returns the rule as a line of the file.
func (l LockOut) Line() string {
	return fmt.Sprintf(`host replication,replication,all "%s" %s reject`, strings.ReplaceAll(l.Role, `"`, `""`),
		netip.PrefixFrom(l.From, l.From.BitLen()))
}

// AsLockOut reports whether a line is such a rule.
func AsLockOut(line string) (LockOut, bool) { return parseRule(line).asLockOut() }

func (r Rule) asLockOut() (LockOut, bool) {
	network, _ := netip.ParsePrefix(r.Address)
	l := LockOut{Role: dequote(r.Users), From: network.Addr()}
	return l, l.From.IsValid() && r.Brief() == l.Line()
}

// IsLockOut reports whether the rule is a LockOut.
func (r Rule) IsLockOut() bool {
	_, is := r.asLockOut()
	return is
}

// withLockOuts returns a pg_hba.conf that has these lines before all rules but those that demand TLS.
func withLockOuts(text string, lines []string) string {
	if len(lines) == 0 {
		return text
	}
	return WithTLSRules(strings.Join(lines, "\n")+"\n"+text, TLSRules(text))
}
