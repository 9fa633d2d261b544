// Package diverge decides whether this node's WAL has diverged from the cluster's timelines. It publishes a divergence
// in the private attributes "diverged" and "alone", and starts a repair. It also keeps a standby from following a
// primary that has been replaced.
//
// An election relies on a standby confirming only WAL that it has. PostgreSQL does not ensure that: a WAL receiver
// reports its own LSN, on whatever timeline. Example: n1 is lost with WAL up to LSN 300, and n2 begins a new timeline
// at LSN 200. n1 returns as a standby, and reports LSN 300. n2 takes that for a confirmation of its own commit at
// LSN 250, which no other node has.
//
// A false verdict is harmful, too: it stops a healthy standby, and starts a repair. So a server's answer counts only if
// that server has the cluster's history. Package election defines the terms.
//
// # Reading order
//
//  1. diverge.go and occasions.go: the Detector, and the moments at which it compares this node's WAL.
//  2. verdict.go: [Verdict] is the one pure function that decides. Each [Occasion] has its rule.
//  3. facts.go: Detector.decide fetches the facts that the rule needs, one at a time.
//  4. oldprimary.go: a primary that has outlived its fencing.
//  5. report.go, repair.go and checkpoint.go: what follows from a divergence.
//  6. abandoned.go and voteonly.go: two starts that PostgreSQL would refuse because of a history file.
package diverge
