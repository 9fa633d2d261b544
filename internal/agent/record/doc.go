// Package record reads and writes the cluster's record: which timeline is the cluster's, which node began it, and which
// standbys' acknowledgements count. A promotion is recorded before it begins, and the primary's monitor keeps the record
// up to date.
//
// The package owns three places. The CIB property distributes the record. The record file is this node's durable copy, and
// also holds its votes. With synchronous replication, the private attribute "stored" publishes a summary of that file
// (election.Knowledge). Only the attribute says that a node is unbroken: so that status ends with the node's membership, and
// the primary sees what the node will claim in its vote.
//
// CauseFinder finds out why the primary changes (cause.go).
package record
