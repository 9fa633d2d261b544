package hba

import (
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// admitNodes returns the block that lets the nodes replicate. A first run writes the usual rules, and a node without
// the block gets the primary's. Otherwise only a node that no rule mentions can get some.
func (h Editor) admitNodes(f hbaFile, on Occasion) (admission, error) {
	primarys, _ := splitRules(conftext.Cluster, on.Primarys) // a copy of that file reports its errors
	switch {
	case f.Exists:
	case primarys.Exists:
		f.inside = primarys.inside
	case on.First && !on.InUse:
		return h.usualNodeRules(nodeRules), nil
	case on.First, !slices.ContainsFunc(f.all(), func(r conftext.Rule) bool {
		return r.Includes() || isForNodes(r) && !isLoopback(r)
	}):
		return h.usualNodeRules(usualIn(f, nodeRules)), nil
	}
	return h.admitFurtherNodes(f, on)
}

// admitFurtherNodes returns the block's rules, and more for each node that needs some and may get them.
func (h Editor) admitFurtherNodes(f hbaFile, on Occasion) (admission, error) {
	a := admission{rules: f.inside}
	model, err := modelOf(slices.DeleteFunc(slices.Clone(f.inside), func(r conftext.Rule) bool {
		return !r.MayName(query.ReplicationRole)
	}), nodeRules)
	for _, node := range h.Others {
		if h.CIB.VoterConstraint(h.Primitive, node) != "" || len(h.Network.Of[node]) == 0 || h.mayReplicate(f, node) {
			continue
		}
		rejecting, rejected := firstLine(f.all(), func(r conftext.Rule) bool {
			return isForNodes(r) && !strings.HasPrefix(r.Type, "hostno") && h.matches(r, node)
		})
		switch {
		case rejected || model == nil && err == nil || !h.isNewTo(on, node):
			a.withheld = append(a.withheld, withheld{node, rejecting})
		case err != nil:
			return a, err
		default:
			a.rules = slices.Concat(a.rules, rulesAt(model, network.HostFields(h.Network.Of[node])...))
		}
	}
	return a, nil
}

func (h Editor) usualNodeRules(model []conftext.Rule) admission {
	return admission{
		rules: append([]conftext.Rule{notFromItself},
			rulesAt(withTLS(model, h.RequireTLS), h.Network.NodeAddresses()...)...),
	}
}

// isForNodes reports whether a rule decides on replication by the role of the nodes.
func isForNodes(r conftext.Rule) bool {
	return !r.Disabled && r.ForReplication() && r.MayName(query.ReplicationRole)
}

// mayReplicate reports whether a rule admits a node, or an included file may.
func (h Editor) mayReplicate(f hbaFile, node string) bool {
	return slices.ContainsFunc(f.all(), func(r conftext.Rule) bool {
		return r.Includes() || r.Allows() && isForNodes(r) && h.matches(r, node)
	})
}

// isNewTo reports whether a file may lack a node because it was written without knowing it. If samenet covers all
// nodes, only the administrator can have left out one that has joined.
func (h Editor) isNewTo(on Occasion, node string) bool {
	return on.First || h.CIB.AwaitsJoin(h.Primitive, node) || node == on.Primary ||
		!slices.Contains(h.Network.NodeAddresses(), "samenet")
}

// matches reports whether a rule's address covers another node. A suffix of host names is taken to do so.
func (h Editor) matches(r conftext.Rule, node string) bool {
	name := strings.ToLower(strings.Trim(r.Address, `"`))
	if ranges, known := h.rangesOf(r); known {
		return slices.ContainsFunc(ranges, func(one netip.Prefix) bool {
			return slices.ContainsFunc(h.Network.Of[node], one.Contains)
		})
	}
	return name == "all" || strings.HasPrefix(name, ".") || strings.HasPrefix(name+".", strings.ToLower(node)+".")
}
