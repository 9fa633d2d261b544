// Package topology describes what each node of a cluster is for: whether it may be the primary, confirm commits or
// serve reads, and where it streams from. The agent and the commands all go by this description, which is read from
// Pacemaker's location constraints and node attributes. The package does no I/O.
package topology

import (
	"net/netip"
	"slices"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// Node describes one node. The zero value of each field is that of an ordinary node.
type Node struct {
	Name string `json:"name"`

	// OnlyVotes means that the node has no PostgreSQL, and only counts for Corosync's quorum.
	OnlyVotes bool `json:"onlyVotes,omitempty"`

	// KeptOff means that the configuration permanently keeps instances off a node that may have data. It is false if
	// that cannot be told without Pacemaker, so that the agent and the commands agree.
	KeptOff bool `json:"keptOff,omitempty"`

	// Joins means that adopt, join or remove keeps the node stopped for now. It is still a database node.
	Joins bool `json:"joins,omitempty"`

	// BannedBy is the id of an administrator's constraint that keeps the promoted role off the node.
	BannedBy string `json:"bannedBy,omitempty"`

	// Delay is the standby's recovery_min_apply_delay, as its agent has last published it.
	Delay time.Duration `json:"delay,omitempty"`

	// Priority ranks the standbys for a promotion: the highest comes first.
	Priority int `json:"priority,omitempty"`

	// Flaws are those that the node's agent has last published. They rank it behind the nodes that have none.
	Flaws Flaws `json:"flaws,omitzero"`

	// Addresses are the machine's own, as its agent has last published them. A machine with only one publishes none.
	Addresses []netip.Addr `json:"addresses,omitempty"`

	NoSync        bool `json:"noSync,omitempty"`        // the administrator keeps it out of the synchronous list
	NoLoadBalance bool `json:"noLoadBalance,omitempty"` // the administrator keeps it out of the health check /replica

	// Upstream is the node from which a cascading standby streams.
	Upstream string `json:"upstream,omitempty"`

	// Mistakes are the attributes whose values cannot be used. Each counts as unset.
	Mistakes []Mistake `json:"mistakes,omitempty"`
}

// Mistake is a node attribute with a wrong value.
type Mistake struct {
	Attribute string `json:"attribute"`
	Found     string `json:"found"`
	Expected  string `json:"expected"`
}

// HasDatabase reports whether the node is meant to run PostgreSQL, whatever state it is in.
func (n Node) HasDatabase() bool { return !n.OnlyVotes && (!n.KeptOff || n.Joins) }

// MayBePrimary reports whether the node may be promoted.
func (n Node) MayBePrimary() bool { return !n.OnlyVotes && n.BannedBy == "" && n.Delay == 0 }

// Topology has the description of each node, in the order of the CIB.
type Topology []Node

// Databases returns the nodes that are meant to run PostgreSQL.
func (t Topology) Databases() (nodes []string) {
	for _, n := range t {
		if n.HasDatabase() {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// AutoSync returns what sync=auto means with these nodes. It is strict if they are not known.
func (t Topology) AutoSync() string {
	if len(t) == 0 {
		return metadata.SyncStrict
	}
	return AutoSyncWith(len(t.Databases()))
}

// AutoSyncWith returns what sync=auto means with this number of database nodes. With fewer than three, any failure
// would make commits wait.
func AutoSyncWith(databases int) string {
	if databases >= 3 {
		return metadata.SyncStrict
	}
	return metadata.SyncPrefer
}

// NeverPrimary returns the nodes that have PostgreSQL, and may not be promoted.
func (t Topology) NeverPrimary() (nodes []string) {
	for _, n := range t {
		if !n.OnlyVotes && !n.MayBePrimary() {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// Cascading returns the nodes whose upstream is another node than the primary.
func (t Topology) Cascading(primary string) (nodes []string) {
	for _, n := range t {
		if n.Upstream != "" && n.Upstream != primary {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// Node returns a node's description. A node that it lacks is an ordinary one.
func (t Topology) Node(name string) Node {
	if i := slices.IndexFunc(t, func(n Node) bool { return n.Name == name }); i >= 0 {
		return t[i]
	}
	return Node{Name: name}
}

// AnyCandidate reports whether a node has the primary's score, or one by which Pacemaker can promote it. A node that
// may not be the primary can have a score from before that was so.
func (t Topology) AnyCandidate(scores map[string]int) bool {
	for node, score := range scores {
		if score >= election.ScorePrimary || score >= 0 && t.Node(node).MayBePrimary() {
			return true
		}
	}
	return false
}

// Successors returns the other nodes that the configuration lets take a primary's place, whatever state they are in.
func (t Topology) Successors(primary string) (names []string) {
	for _, n := range t {
		if n.Name != primary && n.MayBePrimary() && !n.KeptOff {
			names = append(names, n.Name)
		}
	}
	return names
}

// Unsynchronized returns the nodes for which commits should not wait. A delayed standby is not among them if it is
// named, that is, if the administrator's list has its name.
func (t Topology) Unsynchronized(named func(node string) bool) (names []string) {
	for _, n := range t {
		if n.OnlyVotes || n.NoSync || n.Delay > 0 && !named(n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}
