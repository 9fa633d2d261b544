// Package archive sees to it that the WAL archive gets every segment, whichever node was the primary. It owns the
// private attribute "archived", the notes of gaps in the CIB, the lock files ".archive" and ".kept-wal", and the
// agent's changes to the .ready and .done marks in archive_status.
//
// With archive_mode=on, only the primary archives, and a standby marks as done whatever it receives. So the primary
// publishes the archive's end: the position before which every segment is archived, or in a noted gap. Every node
// stores that position (progress.go), and no node removes later WAL:
//   - A standby keeps it by a replication slot, up to max_slot_wal_keep_size.
//   - A former primary keeps its unarchived segments outside PostgreSQL's reach, without a limit (kept.go). So does a
//     standby with those of a gap.
//
// A promotion starts the backfill process, which has the WAL after the archive's end archived. An archive may refuse a
// file that it already has, and PostgreSQL then archives nothing after it. The backfill finds such files and marks them
// as done (refused.go). It also archives a history file for each timeline number that a promotion has skipped
// (placeholders.go).
//
// What the new primary lacks of that WAL is a gap (gap.go). Any node that has such a segment runs archive_command for
// it. A gap is closed when the archive has its segments, or by a later backup.
//
// A node whose pg_wal is too full to stream archives and removes its old segments without a server (room.go).
package archive
