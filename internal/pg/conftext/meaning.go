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

// withLocalFields returns the rule with its fields also if it is for the Unix socket.
func (r Rule) withLocalFields() Rule {
	if f := fields(r.Text); len(f) >= 4 && dequote(r.Type) == "local" {
		r.Databases, r.Users, r.Method, r.Options = f[1], f[2], f[3], f[4:]
	}
	return r
}
