// Package record reads and writes the cluster's record: which timeline is the cluster's, which node began it, and
// which standbys its commits wait for. Package election has the terms and the rules; this package does the reading and
// writing, in the order that those rules need.
//
// # Three places
//
// The CIB distributes the record, as the property pgsqlms-RESOURCE in the set pgsqlms-lineage of crm_config. It is a
// cluster property because it must outlive the loss of all nodes at once, and a node attribute belongs to one node. The
// cost is that every write makes Pacemaker compute a transition.
//
// The record file in /var/lib/pgsqlms is this node's durable copy, and also has its votes. It is needed because the CIB
// may lose any write.
//
// With synchronous replication, the private attribute "stored" publishes a summary of that file
// (election.StoredSummary). Only the attribute says that the node's record is current. So that claim ends with the
// node's membership, and the primary sees what the node will claim in its vote.
//
// # Reading order
//
//  1. record.go and state.go: the Recorder, and what it remembers between actions.
//  2. disk.go and attribute.go: the record file and the attribute.
//  3. reconcile.go and write.go: reading the later of two copies, and writing a new record.
//  4. vouch.go, stopped.go and vote.go: how a node's record comes to count as current, how that ends, and its votes.
//  5. flushed.go: nodes whose data was replaced.
//  6. foreignprimary.go: standbys that follow a primary which the cluster did not promote.
//  7. cause.go, causefind.go, causefile.go and causepromotion.go: why the primary has changed.
//
// Unless an example says otherwise, n1 is the primary on timeline 5, its commits wait for ANY 1 (n2, n3), and
// sync_guard is on.
package record
