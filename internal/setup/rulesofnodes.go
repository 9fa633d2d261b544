package setup

import (
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// admitNodes returns the block that lets the nodes replicate. A first run writes the usual rules, and a node without the block gets
// the primary's. Otherwise only a node that no rule mentions can get some.
func (p *planner) admitNodes(f hbaFile, on hbaOccasion) (admission, error) {
	primarys, _ := splitRules(conftext.Cluster, on.primarys) // a copy of that file reports its errors
	switch {
	case f.Exists:
	case primarys.Exists:
		f.inside = primarys.inside
	case on.first:
		return p.usualNodeRules(nodeRules), nil
	case !slices.ContainsFunc(f.all(), func(r conftext.Rule) bool { return r.Includes() || isForNodes(r) && !isLoopback(r) }):
		return p.usualNodeRules(usualIn(f, nodeRules)), nil
	}
	return p.admitFurtherNodes(f, on)
}

// admitFurtherNodes returns the block's rules, and more for each node that needs some and may get them.
func (p *planner) admitFurtherNodes(f hbaFile, on hbaOccasion) (admission, error) {
	a := admission{rules: f.inside}
	model, err := modelOf(slices.DeleteFunc(slices.Clone(f.inside), func(r conftext.Rule) bool { return !r.MayName(query.ReplicationRole) }), nodeRules)
	for _, node := range p.others() {
		if p.cib.VoterConstraint(p.resource, node) != "" || len(p.network.of[node]) == 0 || p.mayReplicate(f, node) {
			continue
		}
		rejecting, rejected := firstLine(f.all(), func(r conftext.Rule) bool {
			return isForNodes(r) && !strings.HasPrefix(r.Type, "hostno") && p.network.matches(r, node)
		})
		switch {
		case rejected || model == nil && err == nil || !p.isNewTo(on, node):
			a.withheld = append(a.withheld, withheld{node, rejecting})
		case err != nil:
			return a, err
		default:
			a.rules = slices.Concat(a.rules, rulesAt(model, hostFields(p.network.of[node])...))
		}
	}
	return a, nil
}

func (p *planner) usualNodeRules(model []conftext.Rule) admission {
	return admission{rules: append([]conftext.Rule{notFromItself}, rulesAt(model, p.network.nodeAddresses()...)...)}
}

// isForNodes reports whether a rule decides on replication by the role of the nodes.
func isForNodes(r conftext.Rule) bool {
	return !r.Disabled && r.ForReplication() && r.MayName(query.ReplicationRole)
}

// mayReplicate reports whether a rule admits a node, or an included file may.
func (p *planner) mayReplicate(f hbaFile, node string) bool {
	return slices.ContainsFunc(f.all(), func(r conftext.Rule) bool {
		return r.Includes() || r.Allows() && isForNodes(r) && p.network.matches(r, node)
	})
}

// isNewTo reports whether a file may lack a node because it was written without knowing it. If samenet covers all nodes, only the
// administrator can have left out one that has joined.
func (p *planner) isNewTo(on hbaOccasion, node string) bool {
	return on.first || p.cib.AwaitsJoin(p.resource, node) || node == on.primary || !slices.Contains(p.network.nodeAddresses(), "samenet")
}

// matches reports whether a rule's address covers another node. A suffix of host names is taken to do so.
func (n network) matches(r conftext.Rule, node string) bool {
	name := strings.ToLower(strings.Trim(r.Address, `"`))
	if ranges, known := n.rangesOf(r); known {
		return slices.ContainsFunc(ranges, func(one netip.Prefix) bool { return slices.ContainsFunc(n.of[node], one.Contains) })
	}
	return name == "all" || strings.HasPrefix(name, ".") || strings.HasPrefix(name+".", strings.ToLower(node)+".")
}
