// Package unlogged keeps the rows of unlogged tables through a start as a standby, and lists those tables.
//
// A server that starts in recovery deletes all files of each relation that has an init fork, but for that fork. At the
// end of the recovery it copies the init fork to the main fork (ResetUnloggedRelations in reinit.c). Between a clean
// shutdown and the same instance's promotion nothing has changed, so the old files are still right.
//
// Keep gives them a second name before the start. The server runs this program as its recovery_end_command, which moves
// them back: that is after the copy, and before a session can use them (StartupXLOG in xlog.c). Until then pg_control
// says that the server is in recovery, so after a crash at any step PostgreSQL resets all unlogged relations, as it
// would without this package.
//
// A start as a primary would keep the rows, too, but without an election and a new timeline. This way the election and
// the record see nothing new. The tables are empty after the promotion if:
//   - the primary has crashed. Only the state "shut down" in pg_control lets a start keep files.
//   - another node was the primary meanwhile.
//   - a file is missing, or pg_checksums has run. The note has the number of files and the state of the checksums.
//   - PAF or a person has started the standby again, so that the server lacks the command.
//
// The empty files exist for a moment, while the server is still a standby and refuses queries of unlogged relations. A
// COPY or a function that reads such a file directly in that moment is not prevented.
package unlogged
