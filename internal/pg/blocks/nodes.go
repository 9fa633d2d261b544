package blocks

import (
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// Nodes is what a node knows of the addresses in the cluster.
type Nodes struct {
	Others []string                // the other nodes
	Own    []netip.Prefix          // this node's addresses, each with the length of its network's prefix
	Of     map[string][]netip.Addr // what the name of each node resolves to
}

// RangesOf returns the networks that a rule's address stands for. It reports whether they are known, as those of a host
// name are not.
func (n Nodes) RangesOf(r conftext.Rule) ([]netip.Prefix, bool) {
	if r.Address == "samenet" {
		return n.Own, true
	}
	own, known := r.Network()
	return []netip.Prefix{own}, known
}

// Matches reports whether a rule's address covers another node. A suffix of host names is taken to do so.
func (n Nodes) Matches(r conftext.Rule, node string) bool {
	name := strings.ToLower(strings.Trim(r.Address, `"`))
	if ranges, known := n.RangesOf(r); known {
		return slices.ContainsFunc(ranges, func(one netip.Prefix) bool {
			return slices.ContainsFunc(n.Of[node], one.Contains)
		})
	}
	return name == "all" || strings.HasPrefix(name, ".") || strings.HasPrefix(name+".", strings.ToLower(node)+".")
}

// decidedBy reports whether a rule for another node's replication takes the block's place. It does if it names the
// role, or rejects a group. Any other may be a template's, and counts only if the file also admits the role to the
// database postgres.
func (n Nodes) decidedBy(r conftext.Rule, all []conftext.Entry) bool {
	return IsForNodes(r) && slices.ContainsFunc(n.Others, func(node string) bool {
		return n.Matches(r, node) &&
			(namesOwnRole(r) || r.Rejects() && r.Users != "all" || r.Allows() && n.mayQuery(all, node, r.Users))
	})
}

func namesOwnRole(r conftext.Rule) bool {
	return slices.Contains(strings.Split(strings.ReplaceAll(r.Users, `"`, ""), ","), query.ReplicationRole)
}

// mayQuery reports whether a rule admits the role from a node to the database postgres. users is a field that stands
// for the role.
func (n Nodes) mayQuery(rules []conftext.Entry, node, users string) bool {
	return slices.ContainsFunc(rules, func(e conftext.Entry) bool {
		return e.Allows() && e.MayOpen(conninfo.Database) &&
			(e.Users == "all" || e.Users == users || namesOwnRole(e.Rule)) && n.Matches(e.Rule, node)
	})
}
