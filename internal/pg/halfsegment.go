package pg

import "pgsqlms/internal/wal"

// A primary that is lost may have sent a segment of its WAL to the end, and nothing of the next one, into which a record goes
// on: one whose disk is full always does. The next primary's timeline begins where that record began. PostgreSQL asks it for
// the next segment anyway, which it does not have before it has filled its own. Then it finds no end of the record there, and
// ends with a PANIC, or tries the same forever (seen on 15). After another start it asks from the beginning of the timeline.

// minSegmentSize is the size of which every segment's is a multiple (IsValidWalSegSize in xlog_internal.h).
const minSegmentSize = 1 << 20

// HasHalfSegment reports whether a standby may have received a segment to its end whose last record goes on.
func (s Status) HasHalfSegment() bool {
	return s.Receive != nil && s.Replay != nil && *s.Receive > *s.Replay && *s.Receive%minSegmentSize == 0
}

// stuckAtPartialRecord reports whether a standby stands before such a record, where the primary's timeline begins, and another start
// helps: the primary has the next segment by now.
func (f standbyState) stuckAtPartialRecord(theirs wal.History, end wal.LSN) bool {
	if f.segment == 0 || !f.complete || f.replayed.LSN != theirs.Parent().End {
		return false
	}
	next := (uint64(f.replayed.LSN)/f.segment + 1) * f.segment
	return uint64(f.received) >= next && uint64(end) >= next
}
