// Package archive keeps the WAL archive free of gaps across promotions. It owns the private attributes "archived" and
// "archive-gap", the lock file ".archive", and the agent's changes to the .ready and .done marks in archive_status.
//
// With archive_mode=on, nobody archives the WAL that a lost primary had not archived yet, because its standbys have
// marked it as done. So the primary's monitor publishes the last archived file to every node, and a promotion starts
// the backfill process, which has the rest archived. An archive may refuse a file that it already has, and PostgreSQL
// then archives nothing after it. The backfill finds such files and marks them as done.
//
// The backfill also archives a history file for each timeline number that a promotion has skipped (placeholders.go).
package archive
