// Package hold keeps a standby that has voted from confirming more WAL to the old primary, which still runs after a
// wrong fencing (invariants 3 and 5; docs/dev/wrong-fencing.md). Package election defines the terms. As there, the
// examples assume that n1 is the primary, and that its commits wait for ANY 1 (n2, n3).
//
// The WAL receiver is halted before the vote is given. The time for which it stays halted is the hold. The receiver is
// resumed when there is a new primary that the standby can follow, or when the promotion has come to nothing. A
// background process, the follower, waits for either. If the follower is killed, a monitor ends the hold.
//
// The package owns the marker file, .promise in the runtime directory.
//
// # Reading order
//
//  1. hold.go: when an action begins and ends a hold.
//  2. machine.go and marker.go: the states and transitions, and the file that has the state.
//  3. driver.go: the I/O of each transition.
//  4. follow.go: the follower.
//  5. expire.go: a hold that runs out without a new primary.
//  6. monitor.go: what the monitors do.
package hold
