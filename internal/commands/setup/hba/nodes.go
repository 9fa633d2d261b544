package hba

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// admitNodes returns the block that lets the nodes replicate. A first run writes the usual rules, and a node without
// the block gets the primary's. Otherwise only a node that no rule mentions can get some.
func (h Editor) admitNodes(f blocks.RulesFile, on Occasion) (admission, error) {
	primarys, _ := blocks.SplitRules(conftext.Cluster, on.Primarys) // a copy of that file reports its errors
	switch {
	case f.Exists:
	case primarys.Exists:
		f.Inside = primarys.Inside
	case on.First && !on.InUse:
		return h.usualNodeRules(nodeRules), nil
	case on.First, !slices.ContainsFunc(f.All(), func(r conftext.Rule) bool {
		return r.Includes() || blocks.IsForNodes(r) && !blocks.IsLoopback(r)
	}):
		return h.usualNodeRules(usualIn(f, nodeRules)), nil
	}
	return h.admitFurtherNodes(f, on)
}

// admitFurtherNodes returns the block's rules, and more for each node that needs some and may get them.
func (h Editor) admitFurtherNodes(f blocks.RulesFile, on Occasion) (admission, error) {
	a := admission{rules: f.Inside}
	model, err := modelOf(slices.DeleteFunc(slices.Clone(f.Inside), func(r conftext.Rule) bool {
		return !r.MayName(query.ReplicationRole)
	}), nodeRules)
	for _, node := range h.Others {
		if h.CIB.VoterConstraint(h.Primitive, node) != "" || len(h.Network.Of[node]) == 0 || h.mayReplicate(f, node) {
			continue
		}
		rejecting, rejected := blocks.FirstLine(f.All(), func(r conftext.Rule) bool {
			return blocks.IsForNodes(r) && !strings.HasPrefix(r.Type, "hostno") && h.nodes().Matches(r, node)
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

// mayReplicate reports whether a rule admits a node, or an included file may.
func (h Editor) mayReplicate(f blocks.RulesFile, node string) bool {
	return slices.ContainsFunc(f.All(), func(r conftext.Rule) bool {
		return r.Includes() || r.Allows() && blocks.IsForNodes(r) && h.nodes().Matches(r, node)
	})
}

// isNewTo reports whether a file may lack a node because it was written without knowing it. If samenet covers all
// nodes, only the administrator can have left out one that has joined.
func (h Editor) isNewTo(on Occasion, node string) bool {
	return on.First || h.CIB.AwaitsJoin(h.Primitive, node) || node == on.Primary ||
		!slices.Contains(h.Network.NodeAddresses(), "samenet")
}
