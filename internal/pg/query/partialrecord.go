package query

// A failed primary may have sent a whole segment whose last record continues in the next one, and nothing of that; a
// primary with a full disk always does. The new primary's timeline starts where that record started. The standby still
// requests the next segment, which the new primary has only after filling its own. The standby then does not find the
// rest of the record, and PANICs or retries forever (seen on 15). After a restart it requests WAL from the start of the
// timeline.

// minSegmentSize is the smallest WAL segment size; every other is a multiple of it (IsValidWalSegSize in
// xlog_internal.h).
const minSegmentSize = 1 << 20

// MayHavePartialRecord reports whether a standby may have received a whole segment whose last record continues in the
// next one.
func (s Status) MayHavePartialRecord() bool {
	return s.Receive != nil && s.Replay != nil && *s.Receive > *s.Replay && *s.Receive%minSegmentSize == 0
}
