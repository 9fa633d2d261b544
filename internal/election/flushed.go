package election

import (
	"math"

	"pgsqlms/internal/pg/wal"
)

// A vote proves that its node has confirmed no commit beyond a position. That is true only of the data with which the
// node has confirmed the commits. So each node stores how far it has flushed WAL (Stored.FlushedLSN), and the record
// and each vote name their system identifier.
//
// Example: n2 alone confirms a commit at LSN 200. Its data is then restored from a snapshot that ends at LSN 100, and
// n1 is lost. n2 and n3 both vote LSN 100. If the vote of n2 counted, the rule would be settled, and the commit lost.

// FlushedLSNUnknown is Stored.FlushedLSN of a node whose data was replaced: it may have confirmed any commit that the
// primary has written.
const FlushedLSNUnknown wal.LSN = math.MaxUint64

// smallestWALPage is the smallest XLOG_BLCKSZ with which PostgreSQL can be built.
const smallestWALPage = 1024

// FlushedLSNAfter returns the new Stored.FlushedLSN of a node that has flushed WAL up to flushed. stored is the old
// one.
func FlushedLSNAfter(stored, flushed wal.LSN) wal.LSN {
	// PostgreSQL flushes and sends WAL up to the end of a record or of a page (XLogSendPhysical in walsender.c). The
	// end of a page does not count. Example: n2 has flushed the first page of a long record, and crashes. Its WAL then
	// ends before that record. n2 has lost no commit, but its vote would no longer count.
	if flushed%smallestWALPage == 0 {
		return stored
	}
	return max(stored, flushed)
}

// Under returns the vote as its node gives it under record r. flushed is Stored.FlushedLSN, and guard the parameter
// sync_guard.
//
// A vote that proves nothing gets no serial, so the node counts as absent.
func (v Vote) Under(r *Record, flushed wal.LSN, guard bool) Vote {
	v.Serial = r.Version().Serial
	guarded := guard && r.Synchronous()

	// A running primary keeps its serial, because it must win: see Question.runningPrimary.
	v.LacksWAL = guarded && !v.IsPrimary && v.Position.LSN < flushed
	if v.LacksWAL || r.IsOfOtherSystem(v.System) {
		v.Serial = 0
	}
	return v
}

// awaitUncountedWAL makes the election wait for a node whose vote does not count, but shows complete WAL records that
// both the leader and the primary which wrote them lack. The WAL of that primary is damaged, so its vote is no proof
// either.
//
// Example: the last monitor finds n1 at LSN 90. n2 has been cloned again, and confirms a commit at LSN 200 before its
// vote counts again. n1 crashes, and can read its WAL only up to LSN 100. The vote of n1 settles the rule, so n1 would
// win without the commit.
func (c *tally) awaitUncountedWAL(outcome *Outcome, leader *voter) {
	if !c.guarded {
		return
	}

	// Find the primary that wrote the lineage's last timeline. An unfinished promotion changes that only if the lineage
	// has moved past the record's timeline.
	writer := c.q.Record.Node
	if !c.line.Same(c.q.Record.History) {
		writer = c.q.Record.LastToldToPromote()
	}
	primary, voted := c.voter(writer)

	// Unless that primary votes on that timeline, the proof does not rest on its WAL.
	if !voted || !primary.history.Same(c.line.History) {
		return
	}
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		recordEnd := FlushedLSNAfter(0, v.Position.LSN) // zero if the WAL may end within a record
		hasMore := v.History.Same(c.line.History) && recordEnd > max(leader.Position.LSN, primary.Position.LSN)
		if hasMore && containsName(c.leftOut.LackWAL, v.Node) {
			outcome.Awaits = append(outcome.Awaits, Wait{Of: []string{v.Node}, Short: 1})
		}
	}
}

// IsOfOtherSystem reports whether the record is about other data than the data with this system identifier. A
// missing identifier, as in a vote of PAF's, matches any.
func (r *Record) IsOfOtherSystem(system string) bool {
	bothKnown := r != nil && r.System != "" && system != ""
	return bothKnown && r.System != system
}

// IsEmpty reports whether a node has neither started an instance nor seen a record, as far as its disk tells.
func (s Stored) IsEmpty() bool { return s.System == "" && s.Record == nil && s.LastSerial == 0 }

// IsAbout reports whether what a node has stored may be about the data with this system identifier. The record may know
// better than System: a server that was upgraded and started by hand has not been through a start action.
func (s Stored) IsAbout(system string) bool {
	recordNamesSystem := s.Record != nil && s.Record.System == system
	return s.System == "" || s.System == system || recordNamesSystem
}

// IsServedBy reports whether a primary of this system on timeline t is the record's primary, so that it has every
// acknowledged commit. A node whose data was replaced takes that primary's end of WAL as its flushed LSN.
//
// No other primary will do. Example: n1 has outlived its fencing at LSN 100, and n3 has confirmed commits of its
// successor n2 up to LSN 200. n3 is cloned again. If it asked n1, its vote would count again from LSN 100 on.
func (r *Record) IsServedBy(system string, t wal.Timeline) bool {
	isLatestTimeline := r != nil && len(r.Next) == 0 && t == r.History.Timeline
	return isLatestTimeline && !r.IsOfOtherSystem(system)
}
