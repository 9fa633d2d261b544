// Package consumers lets the consumers of logical slots go on after a change of the primary (logical_failover=true). It owns the
// setting synchronized_standby_slots, and drops a former primary's logical slots that are in the way of their copies.
//
// A consumer gets WAL only when that is as safe as an acknowledged commit. If commits wait for k of some standbys, the setting names
// at least k of them, so the election's proof covers what consumers have received. The list follows the rule in force, which the
// record has before it is loosened. The record drops an older rule by an LSN from a later monitor, which has changed this list before.
package consumers
