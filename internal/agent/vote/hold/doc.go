// Package hold keeps a standby that has voted from acknowledging more WAL to the old primary.
//
// A vote says where the standby's WAL ends. If the old primary is still alive because its fencing lied, it could otherwise go on
// acknowledging commits that no election has counted. So the WAL receiver is halted before the vote is given, and is resumed when
// there is a new primary that the standby can follow, or when the promotion has come to nothing. A background process, the
// follower, waits for either. It is started before the receiver is halted, so that it is there if the action is killed. If it is
// killed, too, the next monitor ends the hold.
//
// machine.go has the states and transitions, and driver.go carries them out. The package owns the file .promise in the runtime
// directory, and shares its encoding with older releases.
package hold
