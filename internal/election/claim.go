package election

import (
	"math"
	"slices"

	"pgsqlms/internal/wal"
)

// littleBefore is how much, in bytes, a promotion may drop of what its node held: the record
// at the end that is not whole. One of a commit with many subtransactions has megabytes,
// and few have more than some hundred kB. Somebody else's timeline, begun by hand, may begin
// before the place as well.
const littleBefore = 16 << 20

// Claims says whether the record knows node as the primary on the timeline of h: as the
// one it names, or as one whose promotion was begun and leads there, from its place on or
// from a little before (see after).
func (r *Record) Claims(node string, h wal.History) bool {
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
		b, begun := r.after(n, voter{history: h})
		if begun && b.from+littleBefore >= a.At.LSN || h.Contains(a.At) {
			return true
		}
	}
	return false
}

// Reigns says whether node is the primary of now, as far as the record knows: nobody else has been told to promote since. An
// old primary that somebody starts by hand, right after it was fenced, would otherwise take the role back from the new one.
func (r *Record) Reigns(node string, h wal.History) bool {
	if r != nil && len(r.Next) > 0 && !sameName(r.Successor(), node) {
		return false
	}
	return r.Claims(node, h)
}

// Replaces says that the record proves a node, which runs as a primary on the timeline of h, to be the primary no longer:
// another node has been told to promote since, or has taken the cluster to another timeline.
func (r *Record) Replaces(node string, h wal.History) bool {
	switch {
	case r == nil:
		return false
	case len(r.Next) > 0:
		return !sameName(r.Successor(), node)
	}
	return !sameName(r.Node, node) && r.History.Timeline >= h.Timeline && !r.History.Same(h)
}

// Successor is the node that was told to promote last.
func (r *Record) Successor() string {
	if len(r.Next) > 0 {
		return r.Next[len(r.Next)-1].Rule.Primary
	}
	return r.Node
}

// HasLeft says that the cluster has gone on from a timeline. promoted are the nodes that Pacemaker holds for promoted: the end
// of their promotion may not be written down yet.
func (r *Record) HasLeft(t wal.Timeline, promoted ...string) bool {
	return r != nil && (t < r.History.Timeline || slices.ContainsFunc(r.Next, func(a Attempt) bool {
		return t <= a.At.Timeline && containsName(promoted, a.Rule.Primary)
	}))
}

// Began is the timeline that node has begun, and written to, as the primary that the record
// names; zero for others.
func (r *Record) Began(node string) wal.Timeline {
	if r == nil || !sameName(r.Node, node) {
		return 0
	}
	return r.History.Timeline
}

// Follows says whether the log of v is on the record's lineage, as far as v itself can
// tell. Without a record everything is.
func (r *Record) Follows(v Vote) bool {
	if r == nil {
		return true
	}
	v.Serial = r.Serial
	return Decide(Question{Candidate: v, Record: r}).Winner == v.Node
}

// Supersedes says whether r is of a later promotion than other is. The serial tells, except that an older agent begins anew
// with 1 after the record was deleted, as for a restore: r must then have come out of that record.
func (r *Record) Supersedes(other *Record) bool {
	switch {
	case r == nil || other == nil || r.Serial < other.Serial:
		return false
	case r.Serial == other.Serial: // two nodes were promoted apart: either will do, if all nodes take the same
		return r.Serial > 1 && r.Successor() > other.Successor()
	case other.Serial > 1:
		return true
	}
	before, found := r.History.Until(other.History.Timeline)
	return found && before.Same(other.History) && (len(r.Next) > 0 || r.History.Timeline > other.History.Timeline)
}

// SameReign says whether two records tell of the same promotion, whatever the rules.
func (r *Record) SameReign(other *Record) bool {
	return r != nil && other != nil && r.Serial == other.Serial && r.Node == other.Node &&
		r.History.Same(other.History) && len(r.Next) == len(other.Next)
}

// IsOf says whether h is the history of the record's own timeline.
func (r *Record) IsOf(h wal.History) bool { return r != nil && r.History.Same(h) }

// Left says where a log that follows h and is at p has left the record's lineage: past the
// place from which the record goes on along another timeline. One that goes on from the
// record's own timeline may be a promotion which is not in the record yet; and as long as
// the end of one is not known, the record does not tell its lineage.
func (r *Record) Left(h wal.History, p wal.Position) (at wal.Position, left bool) {
	if r == nil || len(r.Next) > 0 {
		return wal.Position{}, false
	}
	at, found := wal.Fork(r.History, h)
	if !found || at.Timeline == r.History.Timeline || p.LSN <= at.LSN {
		return wal.Position{}, false
	}
	return at, true
}

// LeftFor says where a log that follows h and is at p has left that of the primary, which is one
// of the nodes promoted. It knows that of the primary that the record names, and of one whose
// promotion is not written down as done: its timeline begins where its log ended, or a little
// before, in the middle of a record. known is false for any other.
func (r *Record) LeftFor(promoted []string, h wal.History, p wal.Position) (at wal.Position, left, known bool) {
	if r == nil {
		return at, false, false
	}
	is := func(node string) bool {
		return slices.ContainsFunc(promoted, func(n string) bool { return sameName(n, node) })
	}
	theirs, known := r.History, is(r.Node)
	for _, a := range r.Next {
		if is(a.Rule.Primary) {
			theirs, known = a.History.After(math.MaxUint32, a.At.LSN), true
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
