// Package ballot publishes and reads votes, which are private node attributes. Package election counts the votes, and
// defines the terms. As there, the examples assume that n1 is the primary, and that its commits wait for
// ANY 1 (n2, n3).
//
// A vote has two attributes: lsn_location, which PAF has too, and ballot, with the timeline history and the record's
// serial. A demoted primary publishes shutdown_lsn instead. A stopped standby gets an LSN request in the attribute
// summons, and a probe answers with an offline vote in the attribute witness. The package owns these five attributes,
// and the constraint that bans a node whose attrd hangs.
//
// One rule shapes the package: a vote that counts must not understate what its node has confirmed.
//
// # Reading order
//
//  1. ballot.go: the attributes, and this package's part of the state file.
//  2. own.go: how a node finds its vote.
//  3. publish.go, read.go and withdraw.go: the life of a vote, and the order of its two attributes.
//  4. shutdown.go: the shutdown LSN of a demoted primary.
//  5. offline.go: the vote of a stopped instance.
//  6. ban.go: a candidate whose attrd hangs.
//  7. waiting.go: the status text of an election that waits.
package ballot
