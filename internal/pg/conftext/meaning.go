package conftext

import (
	"net/netip"
	"slices"
	"strings"
)

// Meaning is a rule in one spelling, so that two rules which mean the same to PostgreSQL are equal.
type Meaning struct {
	Connections     string // those that it decides: its type, databases, roles and address
	Method, Options string
}

// MeaningOf returns the meaning of a line of pg_hba.conf. The order in a list and of the options does not count, nor do
// needless quotes, the form of a netmask, the host bits of an address, and the case of a host name.
func MeaningOf(text string) Meaning {
	r := parseRule(text).withLocalFields()
	address := strings.ToLower(dequote(r.Address))
	if network, err := netip.ParsePrefix(address); err == nil {
		address = network.Masked().String()
	} else if slices.Contains([]string{"all", "samehost", "samenet"}, address) && address != r.Address {
		address = `"` + address // a host of that name
	}
	var options []string
	for _, option := range r.Options {
		options = append(options, dequote(option))
	}
	slices.Sort(options)
	return Meaning{
		Connections: strings.Join([]string{
			dequote(r.Type), listMeaning(r.Databases, "all", "sameuser", "samerole", "samegroup", Replication),
			listMeaning(r.Users, "all"), address,
		}, "\x00"),
		Method: dequote(r.Method), Options: strings.Join(options, "\x00"),
	}
}

// listMeaning returns a list of names in order. Quotes stay where they make a plain name of a keyword or of a group.
func listMeaning(field string, keywords ...string) string {
	var names []string
	for _, token := range tokens(field) {
		name := dequote(token)
		if token[0] == '"' && (slices.Contains(keywords, name) || strings.HasPrefix(name, "+")) {
			name = `"` + name
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), "\x01")
}

// Listed is a rule as pg_hba_file_rules lists it: without quotes. It has no options here.
type Listed struct{ Type, Databases, Users, Address, Method string }

// ListedAs returns how that view lists a line of pg_hba.conf.
func ListedAs(text string) Listed {
	r := parseRule(text).withLocalFields()
	return Listed{dequote(r.Type), dequote(r.Databases), dequote(r.Users), dequote(r.Address), dequote(r.Method)}
}

// Covers reports whether the rule is known to match all connections that the other one matches.
func (l Listed) Covers(other Listed) bool {
	has := func(all, some, notInAll string) bool {
		names := strings.Split(all, ",")
		return !slices.ContainsFunc(strings.Split(some, ","), func(name string) bool {
			return !slices.Contains(names, name) && (name == notInAll || !slices.Contains(names, "all"))
		})
	}
	outer, _ := netip.ParsePrefix(l.Address) // the zero value of a name contains nothing
	inner, _ := netip.ParsePrefix(other.Address)
	return (l.Type == other.Type || l.Type == "host" && other.Type != "local") &&
		has(l.Databases, other.Databases, Replication) && has(l.Users, other.Users, "") &&
		(l.Address == "all" || strings.EqualFold(l.Address, other.Address) ||
			outer.Contains(inner.Addr()) && outer.Bits() <= inner.Bits())
}

// ActsAs reports whether the rule admits the same connections as the other one, by any method, or rejects them.
func (l Listed) ActsAs(other Listed) bool {
	return l.Covers(other) && other.Covers(l) && (l.Method == "reject") == (other.Method == "reject")
}

// withLocalFields returns the rule with its fields also if it is for the Unix socket.
func (r Rule) withLocalFields() Rule {
	if f := fields(r.Text); len(f) >= 4 && dequote(r.Type) == "local" {
		r.Databases, r.Users, r.Method, r.Options = f[1], f[2], f[3], f[4:]
	}
	return r
}
