// Package leasing has the two programs of a primary's lease, whose terms are in package lease. Neither is a command for
// people.
//
//   - hold.go, renew.go, quorum.go: the background process on the primary's node, which renews the lease, and gives up
//     when the quorum is lost
//   - fenceagent.go, confirm.go: the fence agent on another node, which confirms that the lease has run out
package leasing
