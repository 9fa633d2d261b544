// Package election makes the agent's decisions, without clock, files or network: what kind of transition the lists of a
// notification describe, who votes in it, whether the candidate may be promoted, and which promotion score each node gets.
//
// A promotion is safe if the candidate has every acknowledged commit. Pacemaker chooses the candidate by scores that are
// as old as the last monitor, so the nodes vote just before the promotion. Decide checks the votes against the cluster's
// Record; Nominate does so when no node has a score yet.
//
// docs/dev/election.md defines the terms and argues why the rules are right. testdata/scenarios plays the cases.
package election
