package wal

import (
	"fmt"
	"strings"

	"pgsqlms/internal/text/excerpt"
)

// Ancestor is a timeline from which a later one descends, with the LSN at which it was left. Both share the WAL before
// End.
type Ancestor struct {
	Timeline Timeline
	End      LSN
}

// History is the ancestry of one timeline, oldest first. Timeline 1 has no ancestors and no history file.
type History struct {
	Timeline  Timeline
	Ancestors []Ancestor
}

// ParseHistory parses the text of the history file of timeline t, by the rules of PostgreSQL's readTimeLineHistory: a
// line holds a timeline ID, white space, the LSN at which it was left, and a free remark; empty lines and lines that
// begin with # count for nothing; IDs increase from line to line and stay below t. The LSNs may decrease: see
// clampEnds. A Placeholder has no ancestors.
func ParseHistory(t Timeline, text string) (History, error) {
	h := History{Timeline: t}
	if t == 0 {
		return History{}, fmt.Errorf("timeline history: timelines count from 1")
	}
	for n, line := range strings.Split(text, "\n") {
		a, blank, err := parseAncestor(line)
		if err == nil && !blank {
			err = h.append(a)
		}
		if err != nil {
			return History{}, fmt.Errorf("history of timeline %d, line %d: %w", t, n+1, err)
		}
	}
	if len(h.Ancestors) == 1 && h.Ancestors[0] == placeholderParent {
		h.Ancestors = nil
	}
	h.clampEnds()
	return h, nil
}

// clampEnds lowers each ancestor's end so that the ends never decrease. A recovery along the latest timeline to a point
// before the last failover ends on an ancestor, yet PostgreSQL records that the latest timeline was left there, before
// it began. It then assigns each LSN to the newest timeline that had begun by then (tliOfPointInHistory in timeline.c),
// so the timelines in between do not count.
func (h *History) clampEnds() {
	left := endless
	for i := len(h.Ancestors) - 1; i >= 0; i-- {
		left = min(left, h.Ancestors[i].End)
		h.Ancestors[i].End = left
	}
}

// parseAncestor parses one line of a history file. The text after the LSN is the human-readable reason for the switch.
func parseAncestor(line string) (a Ancestor, blank bool, err error) {
	line = strings.TrimLeft(line, " \t\r\v\f")
	if line == "" || line[0] == '#' {
		return Ancestor{}, true, nil
	}
	fields := strings.FieldsFunc(line, isBlank)
	if len(fields) < 2 {
		return Ancestor{}, false, fmt.Errorf("%q: expected a timeline and the LSN at which it was left",
			excerpt.Of(line))
	}
	if a.Timeline, err = ParseTimeline(fields[0]); err != nil {
		return Ancestor{}, false, err
	}
	a.End, err = ParseLSN(fields[1])
	return a, false, err
}

func isBlank(r rune) bool { return strings.ContainsRune(" \t\r\v\f", r) }

func (h *History) append(a Ancestor) error {
	if a.Timeline >= h.Timeline {
		return fmt.Errorf("timeline %d is not below timeline %d", a.Timeline, h.Timeline)
	}
	if n := len(h.Ancestors); n > 0 {
		last := h.Ancestors[n-1]
		if a.Timeline <= last.Timeline {
			return fmt.Errorf("timeline %d follows timeline %d: expected increasing timelines", a.Timeline,
				last.Timeline)
		}
	}
	h.Ancestors = append(h.Ancestors, a)
	return nil
}

// String prints the history in the file's format, without remarks.
func (h History) String() string {
	var b strings.Builder
	for _, a := range h.Ancestors {
		fmt.Fprintf(&b, "%d\t%s\n", a.Timeline, a.End)
	}
	return b.String()
}

// IsAncestor reports whether h's timeline descends from t. No timeline is its own ancestor.
func (h History) IsAncestor(t Timeline) bool {
	_, found := h.SwitchPoint(t)
	return found
}

// SwitchPoint returns the LSN at which ancestor t was left, and whether t is one.
func (h History) SwitchPoint(t Timeline) (LSN, bool) {
	for _, a := range h.Ancestors {
		if a.Timeline == t {
			return a.End, true
		}
	}
	return 0, false
}

// Contains reports whether an instance whose WAL ends at p can go on along this history: p is on h's timeline itself,
// or on an ancestor and not past the point at which that one was left.
func (h History) Contains(p Position) bool {
	if p.Timeline == h.Timeline {
		return true
	}
	end, found := h.SwitchPoint(p.Timeline)
	return found && p.LSN <= end
}

// Parent returns the timeline that h forked from and the switch point; the zero Ancestor if there is none.
func (h History) Parent() Ancestor {
	if len(h.Ancestors) == 0 {
		return Ancestor{}
	}
	return h.Ancestors[len(h.Ancestors)-1]
}

// At returns the timeline on which WAL that follows this history and ends at l ends: the oldest one not left before l.
func (h History) At(l LSN) Timeline {
	for _, a := range h.Ancestors {
		if l <= a.End {
			return a.Timeline
		}
	}
	return h.Timeline
}

// Onward returns the position from which WAL that ends at p goes on: p itself, or the same LSN on a later timeline if p
// is a switch point.
func (h History) Onward(p Position) Position {
	if end, left := h.SwitchPoint(p.Timeline); left && end == p.LSN {
		p.Timeline = h.At(p.LSN + 1)
	}
	return p
}
