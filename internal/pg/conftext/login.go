package conftext

import (
	"net/netip"
	"slices"
	"strings"
)

// Replication is the database of a Login for physical replication.
const Replication = "replication"

// Login is a connection that pg_hba.conf decides.
type Login struct {
	Role, Database string
	Host           string         // the client's name; empty on a Unix socket
	Address        netip.Addr     // the client's; zero if it is not known
	Server         []netip.Prefix // the server's addresses, for samehost and samenet
	TLS            bool           // the client tries TLS first
}

// matches reports whether a rule may apply to the login, and whether that is certain (check_hba in hba.c).
func (l Login) matches(r Rule) (may, certain bool) {
	may, certain = l.comesFrom(r)
	names := func(field, name string) bool {
		return slices.ContainsFunc(tokens(field), func(token string) bool {
			return token == "all" || dequote(token) == name
		})
	}
	if l.Database == Replication {
		may = may && r.ForReplication()
	} else {
		may, certain = may && r.MayOpen(l.Database), certain && names(r.Databases, l.Database)
	}
	named := names(r.Users, l.Role)
	return may && (named || r.MayName(l.Role)), may && certain && named
}

// comesFrom is matches for the rule's type and address.
func (l Login) comesFrom(r Rule) (may, certain bool) {
	network, isNetwork := r.At(dequote(r.Address)).Network()
	switch kind := dequote(r.Type); {
	case l.Host == "":
		may = kind == "local"
	case !slices.Contains([]string{"host", "hostnogssenc", map[bool]string{true: "hostssl", false: "hostnossl"}[l.TLS]},
		kind):
	case r.Address == "all", strings.EqualFold(r.Address, l.Host):
		may = true
	case !l.Address.IsValid():
		return true, false
	case isNetwork:
		may = network.Contains(l.Address)
	case r.Address == "samehost":
		may = l.IsFromServer()
	case r.Address == "samenet":
		may = slices.ContainsFunc(l.Server, func(own netip.Prefix) bool { return own.Contains(l.Address) })
	default: // another host name, which may be an alias
		return true, false
	}
	return may, may
}

// IsFromServer reports whether the client has one of the server's own addresses.
func (l Login) IsFromServer() bool {
	return slices.ContainsFunc(l.Server, func(own netip.Prefix) bool { return own.Addr() == l.Address })
}

// deciders returns the rules that may decide the login. The last one does if no other does; without a text, it is the
// end of the file.
func (l Login) deciders(all []Entry) (rules []Rule) {
	for _, e := range all {
		r := e.withLocalFields()
		if may, certain := l.matches(r); certain {
			return append(rules, r)
		} else if may {
			rules = append(rules, r)
		}
	}
	return append(rules, Rule{Method: "reject"})
}

// MayPass reports whether any rule may admit the login, with TLS or without.
func (l Login) MayPass(rules []Entry) bool {
	plain := l
	plain.TLS = false
	return slices.ContainsFunc(append(l.deciders(rules), plain.deciders(rules)...),
		func(r Rule) bool { return !r.Rejects() })
}

// MayPassWithoutPassword is MayPass for a login over the socket that has no password.
func (l Login) MayPassWithoutPassword(rules []Entry) bool {
	return slices.ContainsFunc(l.deciders(rules), func(r Rule) bool {
		return !slices.Contains([]string{"reject", "password", "md5", "scram-sha-256"}, r.Method)
	})
}

// LockedOutBy returns a rule that may refuse the login after a change of the file, although it was admitted before. A
// rule without a text means that none matches.
func (l Login) LockedOutBy(before, after []Entry) (Rule, bool) {
	old, now := l.deciders(before), l.deciders(after)
	admitting := slices.DeleteFunc(slices.Clone(old), Rule.Rejects)
	if len(admitting) == 0 && l.TLS { // libpq then tries without
		l.TLS = false
		return l.LockedOutBy(before, after)
	}
	for _, was := range admitting {
		for n, r := range now {
			if r.Text == was.Text {
				break
			}
			if (!r.isIn(old) || n == len(now)-1) && !r.asksNoMoreThan(was) {
				return r, true
			}
		}
	}
	return Rule{}, false
}

// AdmittedBy returns a new rule that may admit the login after a change of the file, although a line rejected it
// before.
func (l Login) AdmittedBy(before, after []Entry) (Rule, bool) {
	old := l.deciders(before)
	last := old[len(old)-1]
	for _, r := range l.deciders(after) {
		if last.Rejects() && last.Text != "" && !r.Rejects() && !r.isIn(old) {
			return r, true
		}
	}
	return Rule{}, false
}

func (r Rule) isIn(rules []Rule) bool {
	return slices.ContainsFunc(rules, func(other Rule) bool { return other.Text == r.Text })
}

// asksNoMoreThan reports whether a client that passes the other rule passes this one. The method md5 also accepts a
// SCRAM password.
func (r Rule) asksNoMoreThan(other Rule) bool {
	return slices.Equal(r.Options, other.Options) &&
		(r.Method == other.Method || r.Method == "trust" || r.Method == "md5" && other.Method == "scram-sha-256")
}
