// Package vote decides whether this node may be promoted, and nominates a candidate when no node has a promotion score. The
// rules are those of package election; this package collects their input and acts on their outcome.
//
// In the notification before a promotion, each standby halts its WAL receiver and publishes where its WAL ends (cast.go). A
// candidate that sees a better one yields before its promotion begins (yield.go). The promote action then counts the votes
// (elect.go), or in a switchover checks the old primary's shutdown LSN (switchover.go), and writes the record (begin.go). Before
// and after that it checks that the votes still hold (recheck.go). A candidate that is behind may catch up first (catchup.go).
// Voter.Approve has these steps of the promote action in their order.
package vote
