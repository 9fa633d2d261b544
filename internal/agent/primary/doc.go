// Package primary is the monitor of a primary that answers: it updates the promotion scores and the record, and shuts
// down a primary that has been replaced. It has no state of its own.
//
// If a fence device reports success too early, the old primary keeps running beside its successor. It shuts down as
// soon as it sees the record. Until then no standby may confirm its commits.
package primary
