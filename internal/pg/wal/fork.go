package wal

import (
	"math"
	"slices"
)

// Fork returns the position up to which two histories describe the same WAL: their last common timeline, and the LSN at
// which the first of them leaves it. If both end on that timeline, the LSN is the maximum.
//
// Ancestors older than the oldest timeline in both are assumed to be shared, because a history may have been shortened
// (Latest). If they have no timeline in common, the result is false.
//
// Like PostgreSQL, Fork compares only IDs and LSNs. Two timelines begun independently, with the same ID and at the same
// position of the same parent, are indistinguishable.
func Fork(a, b History) (Position, bool) {
	p, q := a.spans(), b.spans()
	from := max(p[0].Timeline, q[0].Timeline)
	p, q = since(p, from), since(q, from)
	var shared Position
	for i := 0; i < len(p) && i < len(q) && p[i].Timeline == q[i].Timeline; i++ {
		shared = Position{Timeline: p[i].Timeline, LSN: min(p[i].End, q[i].End)}
		if p[i].End != q[i].End {
			break
		}
	}
	return shared, shared.Timeline != 0
}

// endless is the end LSN of a history's last timeline.
const endless = LSN(math.MaxUint64)

// spans returns all timelines of the history with their ends, its own last.
func (h History) spans() []Ancestor {
	return append(slices.Clone(h.Ancestors), Ancestor{Timeline: h.Timeline, End: endless})
}

func since(stretches []Ancestor, t Timeline) []Ancestor {
	return slices.DeleteFunc(stretches, func(a Ancestor) bool { return a.Timeline < t })
}

// Shared returns how much of h's WAL an instance holds whose own history is of and whose WAL ends at p: p itself if it
// is on h, otherwise the position where it left h. It returns the zero Position if that cannot be determined.
func (h History) Shared(of History, p Position) Position {
	at, found := Fork(h, of)
	switch {
	case !found:
		return Position{}
	case p.Compare(at) <= 0:
		return p
	default:
		return at
	}
}

// Until returns the history of timeline t, h's own or one of its ancestors.
func (h History) Until(t Timeline) (History, bool) {
	if t == h.Timeline {
		return h, true
	}
	for i, a := range h.Ancestors {
		if a.Timeline == t {
			return History{Timeline: t, Ancestors: slices.Clone(h.Ancestors[:i])}, true
		}
	}
	return History{}, false
}

// Latest returns h with only its n latest ancestors.
func (h History) Latest(n int) History {
	first := max(0, len(h.Ancestors)-n)
	return History{Timeline: h.Timeline, Ancestors: slices.Clone(h.Ancestors[first:])}
}

// After returns the history of timeline t, which forks off h's timeline at l. It does not check that t is higher, as
// PostgreSQL requires.
func (h History) After(t Timeline, l LSN) History {
	return History{Timeline: t, Ancestors: append(slices.Clone(h.Ancestors), Ancestor{Timeline: h.Timeline, End: l})}
}

// Following returns the timeline that h goes to from its ancestor t.
func (h History) Following(t Timeline) (Timeline, bool) {
	for i, a := range h.Ancestors {
		if a.Timeline == t {
			return h.spans()[i+1].Timeline, true
		}
	}
	return 0, false
}

// Same reports whether both histories describe the same WAL, allowing for either having been shortened.
func (h History) Same(o History) bool {
	at, found := Fork(h, o)
	return found && at.LSN == endless && h.Timeline == o.Timeline
}

// Leads reports whether o equals h or descends from h's timeline.
func (h History) Leads(o History) bool {
	at, found := Fork(h, o)
	return found && at.Timeline == h.Timeline && (o.Timeline == h.Timeline || o.IsAncestor(h.Timeline))
}

// Equal reports whether both have the same timelines and switch points.
func (h History) Equal(o History) bool {
	return h.Timeline == o.Timeline && slices.Equal(h.Ancestors, o.Ancestors)
}
