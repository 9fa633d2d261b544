// Package unlogged keeps the rows of unlogged tables through a start as a standby, and lists those tables.
//
// A server that starts in recovery deletes all files of each relation that has an init fork, but for that fork. At the end of the
// recovery it copies the init fork to the main fork (ResetUnloggedRelations in reinit.c). Between a clean shutdown and the same
// instance's promotion nothing has changed, so the old files are still right.
//
// Keep gives them a second name before the start. The server runs this program as its recovery_end_command, which moves them back:
// that is after the copy, and before a session can use them (StartupXLOG in xlog.c). Until then pg_control says that the server is in
// recovery, so after a crash at any step PostgreSQL resets all unlogged relations, as it would without this package.
package unlogged
