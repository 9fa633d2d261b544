// Package vote decides whether this node may be promoted, and nominates a candidate when no node has a promotion score.
// Package election has the rules and defines the terms. This package collects the input of the rules, and acts on their
// outcome.
//
// Pacemaker sends a notification to every node before it promotes one. In the notification each standby halts its WAL
// receiver, and publishes where its WAL ends. The promote action then counts these votes, writes the record, and checks
// that the votes still hold. Only then is PostgreSQL told to promote. The notification may prevent a promotion, but
// never allows one: Pacemaker ignores a notification that fails, so the promote action decides by itself.
//
// Unless an example says otherwise, n1 is the primary on timeline 5, its commits wait for ANY 1 (n2, n3), the guard is
// on, and n2 is the candidate.
//
// # Reading order
//
//  1. vote.go and approve.go: [Voter.Approve] has the steps of the promote action in their order.
//  2. cast.go and yield.go: the notification. A standby votes, and a candidate yields to a node with more WAL.
//  3. evidence.go and elect.go: the votes are read and counted. switchover.go: the proof that replaces the count.
//  4. begin.go and numbering.go: the promotion's rule, timeline, term and record.
//  5. recheck.go: the checks for a primary that still runs, and for votes that no longer hold.
//  6. nominate.go: the election when no node has a promotion score. forced.go: pgsqlms failover.
//  7. catchup.go, catchuprun.go, catchupreplay.go, catchupvote.go and outsiders.go: WAL that the candidate fetches.
package vote
