package hba

import (
	"net/netip"
	"slices"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// admitClients returns the block that lets the clients in these networks log in, and no others. A network that has a
// rule keeps it.
func admitClients(f hbaFile, networks []netip.Prefix, first bool, usual []conftext.Rule) (admission, error) {
	model, err := modelOf(f.inside, clientRules)
	if model == nil && first {
		model = usual
	} else if model == nil {
		model = usualIn(f, usual)
	}
	var removed []string
	for _, r := range f.inside {
		if isWithdrawn(r, networks) && !slices.Contains(removed, r.Address) {
			removed = append(removed, r.Address)
		}
	}
	f.inside = slices.DeleteFunc(f.inside, func(r conftext.Rule) bool { return isWithdrawn(r, networks) })
	a := admission{rules: f.inside, removed: removed}
	for _, network := range networks {
		if slices.ContainsFunc(a.rules, func(r conftext.Rule) bool {
			own, _ := r.Network()
			return r.Allows() && own == network
		}) {
			continue
		}
		line, decided := firstLine(f.inside, func(r conftext.Rule) bool { return narrows(r, network, networks) })
		if !decided && !first {
			line, decided = decidedOutside(f, network)
		}
		switch {
		case decided:
			a.withheld = append(a.withheld, withheld{network.String(), line})
		case err != nil:
			return a, err
		default:
			a.rules = slices.Concat(a.rules, rulesAt(model, network.String()))
		}
	}
	return a, nil
}

func isForAll(r conftext.Rule) bool { return r.Databases == "all" && r.Users == "all" }

// isWithdrawn reports whether a rule admits more than the named networks. A wider rule for some roles or databases
// stays, since it may demand more of them than the rules below it.
func isWithdrawn(r conftext.Rule, networks []netip.Prefix) bool {
	own, known := r.Network()
	return known && r.Allows() && !slices.ContainsFunc(networks, func(named netip.Prefix) bool {
		return isWithin(own, named) || own.Overlaps(named) && !isForAll(r)
	})
}

// narrows reports whether a line of the block may be what the administrator has made of a network's rule.
func narrows(r conftext.Rule, network netip.Prefix, named []netip.Prefix) bool {
	own, known := r.Network()
	switch {
	case !known:
		return r.Allows() || r.Includes()
	case r.Rejects():
		return own == network && isForAll(r) && r.Type == "host"
	}
	return own == network || isWithin(own, network) && !slices.Contains(named, own)
}

// decidedOutside returns a line outside the block that a new rule for a network would override, or whose demands it
// would let clients evade. It reports whether there is one.
func decidedOutside(f hbaFile, network netip.Prefix) (string, bool) {
	line, found := firstLine(f.below, func(r conftext.Rule) bool {
		own, known := r.Network()
		return r.Rejects() && !r.ForReplication() && known && isWithin(own, network)
	})
	if found {
		return line, true
	}
	return firstLine(slices.Concat(f.above, f.below), func(r conftext.Rule) bool {
		own, known := r.Network()
		if !r.Allows() || r.Method == "trust" || r.ForReplication() || r.Users == query.ReplicationRole ||
			isLoopback(r) {
			return r.Includes() && !f.Exists
		}
		return own == network || isForAll(r) && (!known || own.Overlaps(network))
	})
}
