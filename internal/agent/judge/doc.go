// Package judge decides what a monitor reports when PostgreSQL does not answer its query.
//
// Examine collects an Observation from the processes, pg_control and the data directory. Decide counts the missed
// answer and passes the observation to the decision table in decide.go, which does no I/O. A server that runs is
// reported as failed only after several monitors in a row had no answer.
//
// The package owns State and the private attribute AttrMisses.
//
// StorageChecker judges a primary that answers, but whose storage hangs (storage.go).
package judge
