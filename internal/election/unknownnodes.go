package election

import "slices"

// Names reports whether a node is the rule's primary, or one of its standbys.
func (r Rule) Names(node string) bool { return sameName(r.Primary, node) || containsName(r.Of, node) }

// Names reports whether any rule of the record names a node, so that an election may need its vote.
func (r *Record) Names(node string) bool {
	return slices.ContainsFunc(r.rules(), func(rule Rule) bool { return rule.Names(node) })
}

// UnknownNodes returns the names in the record that are not cluster nodes, if the guard cannot be met without them. An
// election would then wait even if all nodes vote.
//
// Example: the cluster is stopped, and n1, n2 and n3 are renamed. The record still says that n1 needs 1 of n2 and n3,
// and no vote will ever come under these names.
func (r *Record) UnknownNodes(nodes []string) (names []string) {
	for _, rule := range r.rules() {
		if !rule.settledBy(nodes) {
			names = append(names, except(append([]string{rule.Primary}, rule.Of...), nodes...)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// AwaitsUnknownNodes returns the status of an election that waits for nodes which the cluster does not have.
func AwaitsUnknownNodes(names []string) string {
	return StatusWaits.Text(join(names, " or ") + ", but the cluster has no such node: it was renamed or removed")
}
