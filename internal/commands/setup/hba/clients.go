package hba

import (
	"net/netip"
	"slices"

	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
)

// admitClients returns the block that lets the clients in these networks log in, and no others. A network that has a
// rule keeps it.
func admitClients(f blocks.RulesFile, networks []netip.Prefix, first bool, usual []conftext.Rule) (admission, error) {
	model, err := modelOf(f.Inside, clientRules)
	if model == nil && first {
		model = usual
	} else if model == nil {
		model = usualIn(f, usual)
	}
	var removed []string
	for _, r := range f.Inside {
		if isWithdrawn(r, networks) && !slices.Contains(removed, r.Address) {
			removed = append(removed, r.Address)
		}
	}
	f.Inside = slices.DeleteFunc(f.Inside, func(r conftext.Rule) bool { return isWithdrawn(r, networks) })
	a := admission{rules: f.Inside, removed: removed}
	for _, network := range networks {
		if slices.ContainsFunc(a.rules, func(r conftext.Rule) bool {
			own, _ := r.Network()
			return r.Allows() && own == network
		}) {
			continue
		}
		line, decided := blocks.FirstLine(f.Inside, func(r conftext.Rule) bool { return narrows(r, network, networks) })
		if !decided && !first {
			line, decided = blocks.DecidedOutside(f, network)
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

// isWithdrawn reports whether a rule admits more than the named networks. A wider rule for some roles or databases
// stays, since it may demand more of them than the rules below it.
func isWithdrawn(r conftext.Rule, networks []netip.Prefix) bool {
	own, known := r.Network()
	return known && r.Allows() && !slices.ContainsFunc(networks, func(named netip.Prefix) bool {
		return blocks.IsWithin(own, named) || own.Overlaps(named) && !blocks.IsForAll(r)
	})
}

// narrows reports whether a line of the block may be what the administrator has made of a network's rule.
func narrows(r conftext.Rule, network netip.Prefix, named []netip.Prefix) bool {
	own, known := r.Network()
	switch {
	case !known:
		return r.Allows() || r.Includes()
	case r.Rejects():
		return own == network && blocks.IsForAll(r) && r.Type == "host"
	}
	return own == network || blocks.IsWithin(own, network) && !slices.Contains(named, own)
}

// ClientNetworks returns the networks that --clients names, or else those that it has left in a pg_hba.conf.
func ClientNetworks(text string, named []netip.Prefix) (networks []netip.Prefix) {
	if len(named) > 0 {
		return named
	}
	f, _ := blocks.SplitRules(conftext.Clients, text) // the edit of that file reports its errors
	for _, r := range f.Inside {
		if network, known := r.Network(); known && r.Allows() {
			networks = append(networks, network)
		}
	}
	return networks
}
