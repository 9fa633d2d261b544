// Package ballot publishes and reads votes, which are private node attributes.
//
// A vote has two parts: lsn_location, which PAF has too, and ballot, with the timeline history and the record's serial. A demoted
// primary publishes shutdown_lsn instead. A stopped standby is asked through the attribute summons, and a probe answers with an
// offline vote in the attribute witness. The package owns these five attributes, and the constraint that bans a node whose attrd hangs.
package ballot
