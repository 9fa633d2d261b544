package election

import (
	"math"
	"slices"

	"pgsqlms/internal/wal"
)

// maxDroppedAtPromotion is how many bytes of WAL a promotion may drop: the incomplete WAL record at the end. The commit record of a
// transaction with many subtransactions can have megabytes, though few exceed some hundred kB. The limit is needed because
// another timeline, begun by hand, may also start before the position of the promotion.
const maxDroppedAtPromotion = 16 << 20

// KnowsAsPrimary reports whether the record knows node as the primary on the timeline of h. Either the record names it, or it
// notes a promotion of it that leads to h, from the noted position or from slightly before (see timelineOfAttempt).
func (r *Record) KnowsAsPrimary(node string, h wal.History) bool {
	if r == nil {
		return false
	}
	if r.Describes(node, h) {
		return true
	}
	for n, a := range r.Next {
		if !sameName(a.Rule.Primary, node) || h.Timeline <= a.At.Timeline {
			continue
		}
		b, begun := r.timelineOfAttempt(n, voter{history: h})
		if begun && b.from+maxDroppedAtPromotion >= a.At.LSN || h.Contains(a.At) {
			return true
		}
	}
	return false
}

// IsPrimary reports whether node is the current primary according to the record: no other node has been told to promote
// since. Without that condition an old primary that is started by hand right after its fencing would take the role back
// from the new one.
func (r *Record) IsPrimary(node string, h wal.History) bool {
	if r != nil && len(r.Next) > 0 && !sameName(r.LastToldToPromote(), node) {
		return false
	}
	return r.KnowsAsPrimary(node, h)
}

// Replaces reports whether the record proves that node, which runs as a primary on the timeline of h, has been replaced:
// another node has been told to promote since, or has taken the cluster to another timeline.
func (r *Record) Replaces(node string, h wal.History) bool {
	switch {
	case r == nil:
		return false
	case len(r.Next) > 0:
		return !sameName(r.LastToldToPromote(), node)
	}
	return !sameName(r.Node, node) && r.History.Timeline >= h.Timeline && !r.History.Same(h)
}

// Overtakes reports whether another node was elected after the promotion of node had begun with that serial, and node has followed it
// before its own promotion took effect. That takes a wrong report of fencing. The timeline of h is then the higher one, although no
// election has allowed it. The serial is zero for a promotion by hand.
func (r *Record) Overtakes(node string, begun uint64, h wal.History) bool {
	if r == nil || begun == 0 || r.Serial <= begun || sameName(r.LastToldToPromote(), node) {
		return false
	}
	before, found := h.Until(r.History.Timeline)
	return found && before.Same(r.History)
}

// LastToldToPromote returns the node that was last told to promote.
func (r *Record) LastToldToPromote() string {
	if len(r.Next) > 0 {
		return r.Next[len(r.Next)-1].Rule.Primary
	}
	return r.Node
}

// HasLeft reports whether the cluster has moved on from timeline t. promoted are the nodes that Pacemaker considers
// promoted: the record may not show the end of their promotion yet.
func (r *Record) HasLeft(t wal.Timeline, promoted ...string) bool {
	return r != nil && t < r.History.Timeline || r.IsLeaving(t, promoted...)
}

// IsLeaving reports whether one of the nodes has been told to promote from timeline t or a later one, and the record does not show the
// end of that.
func (r *Record) IsLeaving(t wal.Timeline, nodes ...string) bool {
	return r != nil && slices.ContainsFunc(r.Next, func(a Attempt) bool { return t <= a.At.Timeline && containsName(nodes, a.Rule.Primary) })
}

// Successors returns the nodes, other than the record's primary, that have been told to promote. Each may be a primary by now.
func (r *Record) Successors() (nodes []string) {
	if r == nil {
		return nil
	}
	for _, a := range r.Next {
		nodes = union(nodes, except([]string{a.Rule.Primary}, r.Node))
	}
	return nodes
}

// MayBeServedByNode reports whether timeline t may come from a node of the cluster that has outlived its fencing: the record's
// primary, or any node that has been told to promote since. standbys are the nodes that are known to run as standbys.
func (r *Record) MayBeServedByNode(t wal.Timeline, standbys []string) bool {
	return r != nil && (t <= r.History.Timeline && !containsName(standbys, r.Node) ||
		slices.ContainsFunc(r.Next, func(a Attempt) bool { return !containsName(standbys, a.Rule.Primary) }))
}

// TimelineBegunBy returns the timeline that node began and wrote to, if it is the record's primary, and zero otherwise.
func (r *Record) TimelineBegunBy(node string) wal.Timeline {
	if r == nil || !sameName(r.Node, node) {
		return 0
	}
	return r.History.Timeline
}

// PrecedesPromotionOf reports whether the WAL of v ends before the timeline of a promoted node that is not the record's primary yet.
// Either the record shows the beginning of that promotion, or v has stored a vote for it.
func (r *Record) PrecedesPromotionOf(node string, v Vote) bool {
	unrecorded := r != nil && !sameName(r.Node, node) && v.StoredSummary.HasVotedFor(node) && v.Position.Timeline <= r.History.Timeline
	return unrecorded || r.IsLeaving(v.Position.Timeline, node)
}

// Follows reports whether the WAL of v is on the record's lineage, judging by that vote alone. It is true if there is no
// record.
func (r *Record) Follows(v Vote) bool {
	if r == nil {
		return true
	}
	v.Serial = r.Serial
	return Decide(Question{Candidate: v, Record: r}).Winner == v.Node
}

// Supersedes reports whether r belongs to a later promotion than other. The serial decides, with one exception: an older
// agent starts again at 1 after the record was deleted, as for a restore. In that case r must descend from other.
func (r *Record) Supersedes(other *Record) bool {
	switch {
	case r == nil || other == nil || r.Serial < other.Serial:
		return false
	case r.Serial == other.Serial: // two nodes were promoted independently: either will do, provided that all nodes choose the same
		return r.Serial > 1 && r.LastToldToPromote() > other.LastToldToPromote()
	case other.Serial > 1:
		return true
	}
	before, found := r.History.Until(other.History.Timeline)
	return found && before.Same(other.History) && (len(r.Next) > 0 || r.History.Timeline > other.History.Timeline)
}

// SamePromotion reports whether two records describe the same promotion. Their rules may differ.
func (r *Record) SamePromotion(other *Record) bool {
	return r != nil && other != nil && r.Serial == other.Serial && r.Node == other.Node &&
		r.History.Same(other.History) && len(r.Next) == len(other.Next)
}

// HasHistory reports whether h is the history of the record's own timeline.
func (r *Record) HasHistory(h wal.History) bool { return r != nil && r.History.Same(h) }

// DivergedAt returns where WAL with history h that ends at p has diverged from the record's lineage, that is, runs past the
// switch point at which the record moves to another timeline. Two cases do not count as diverged. A timeline that branches
// off the record's own may come from a promotion that is not recorded yet. And while the end of a promotion is unknown,
// the record does not define a lineage.
func (r *Record) DivergedAt(h wal.History, p wal.Position) (at wal.Position, left bool) {
	if r == nil || len(r.Next) > 0 {
		return wal.Position{}, false
	}
	at, found := wal.Fork(r.History, h)
	if !found || at.Timeline == r.History.Timeline || p.LSN <= at.LSN {
		return wal.Position{}, false
	}
	return at, true
}

// history returns that of the timeline which the promotion begins. Its number is not known, and stands for any later one.
func (a Attempt) history() wal.History { return a.History.After(math.MaxUint32, a.At.LSN) }

// LatestHistory returns the history of the node that was last told to promote, as far as the record knows it.
func (r *Record) LatestHistory() wal.History {
	if n := len(r.Next); n > 0 {
		return r.Next[n-1].history()
	}
	return r.History
}

// DivergedFromPrimaryAt returns where WAL with history h that ends at p has diverged from the primary, which is one of the nodes in
// promoted. This is known for the record's primary, and for a node whose promotion is recorded as begun: its timeline
// starts where its WAL ended, or slightly before if that was in the middle of a WAL record. For any other primary, known
// is false.
func (r *Record) DivergedFromPrimaryAt(promoted []string, h wal.History, p wal.Position) (at wal.Position, left, known bool) {
	if r == nil {
		return at, false, false
	}
	is := func(node string) bool {
		return slices.ContainsFunc(promoted, func(n string) bool { return sameName(n, node) })
	}
	theirs, known := r.History, is(r.Node)
	for _, a := range r.Next {
		if is(a.Rule.Primary) {
			theirs, known = a.history(), true
		}
	}
	at, found := wal.Fork(theirs, h)
	if !known || !found {
		return wal.Position{}, false, false
	}
	if at.Timeline == theirs.Timeline || p.LSN <= at.LSN {
		return wal.Position{}, false, true
	}
	return at, true, true
}
