package election

import (
	"math"

	"pgsqlms/internal/wal"
)

// A vote proves that its node has acknowledged no commit beyond a position. That is true only of the data with which the node has
// acknowledged them. So each node stores how much WAL it has held (Stored.Held), and the record and each vote name their system.

// FlushedLSNUnknown is Stored.Held of a node whose data was replaced: it may have acknowledged any commit that the primary has written.
const FlushedLSNUnknown wal.LSN = math.MaxUint64

// smallestWALPage is the smallest XLOG_BLCKSZ with which PostgreSQL can be built.
const smallestWALPage = 1024

// FlushedLSNAfter returns Stored.Held of a node that has flushed WAL up to an LSN. PostgreSQL flushes and sends WAL up to the end
// of a record or of a page (XLogSendPhysical in walsender.c). The end of a page does not count: a crash drops an incomplete record.
func FlushedLSNAfter(held, flushed wal.LSN) wal.LSN {
	if flushed%smallestWALPage == 0 {
		return held
	}
	return max(held, flushed)
}

// Under returns the vote as its node gives it under record r. held is Stored.Held, and guard the parameter sync_guard.
//
// A vote that proves nothing gets no serial. An agent of any release then leaves it out, and the node counts as absent.
func (v Vote) Under(r *Record, held wal.LSN, guard bool) Vote {
	v.Serial = r.Version().Serial
	v.LacksWAL = guard && r.Synchronous() && !v.IsPrimary && v.Position.LSN < held
	if v.LacksWAL || r.IsOfOtherSystem(v.System) {
		v.Serial = 0
	}
	return v
}

// awaitUncountedWAL makes the election wait for a node whose vote does not count, but shows complete records that both the leader and the
// primary which wrote them lack. That primary's WAL is damaged, so its vote is no proof either.
func (c *tally) awaitUncountedWAL(o *Outcome, leader *voter) {
	if !c.guarded {
		return
	}
	writer := c.q.Record.Node
	if !c.line.Same(c.q.Record.History) {
		writer = c.q.Record.LastToldToPromote()
	}
	primary, voted := c.voter(writer)
	if !voted || !primary.history.Same(c.line.History) {
		return
	}
	for _, v := range append([]Vote{c.q.Candidate}, c.q.Others...) {
		hasMore := v.History.Same(c.line.History) && FlushedLSNAfter(0, v.Position.LSN) > max(leader.Position.LSN, primary.Position.LSN)
		if hasMore && containsName(c.leftOut.LackWAL, v.Node) {
			o.Awaits = append(o.Awaits, Wait{Of: []string{v.Node}, Short: 1})
		}
	}
}

// IsOfOtherSystem reports whether the record is about other data than that with this system identifier. Older agents name none.
func (r *Record) IsOfOtherSystem(system string) bool {
	return r != nil && r.System != "" && system != "" && r.System != system
}

// IsEmpty reports whether a node has neither started an instance nor seen a record, as far as its disk tells.
func (s Stored) IsEmpty() bool { return s.System == "" && s.Record == nil && s.LastSerial == 0 }

// IsAbout reports whether what a node has stored may be about the data with this system identifier. The record may know better than
// System: a server that was upgraded and started by hand has not been through a start action.
func (s Stored) IsAbout(system string) bool {
	return s.System == "" || s.System == system || s.Record != nil && s.Record.System == system
}

// IsServedBy reports whether a primary of this system on timeline t is the record's, so that it has every acknowledged commit.
func (r *Record) IsServedBy(system string, t wal.Timeline) bool {
	return r != nil && len(r.Next) == 0 && t == r.History.Timeline && !r.IsOfOtherSystem(system)
}
