// Package outsider fetches, by restore_command, the WAL of a synchronous standby outside the cluster, where that stands
// in for a vote (the parameter sync_outsiders). Package election decides when; docs/dev/election-special-nodes.md has
// the argument.
//
// The fetch that counts is that of the promote action, because only then is the old primary known to be gone
// (fetch.go). While an election waits, a background process tries whether it would succeed, so that no promotion is
// begun in vain (trial.go).
package outsider
