package wal

import (
	"cmp"
	"fmt"
	"strings"

	"pgsqlms/internal/text/excerpt"
)

// Position is an LSN on a timeline. As the end of an instance's WAL, it is the first byte that the instance does not
// have.
type Position struct {
	Timeline Timeline
	LSN      LSN
}

// ParsePosition parses the form in which PAF's instances exchange their positions, "<timeline>#<lsn>", both in decimal,
// as in "2#73617832".
func ParsePosition(s string) (Position, error) {
	timeline, lsn, found := strings.Cut(s, "#")
	if !found {
		return Position{}, fmt.Errorf("position %q has no #, expected the form 2#73617832", excerpt.Of(s))
	}
	t, err := ParseTimeline(timeline)
	if err != nil {
		return Position{}, fmt.Errorf("position %q: %w", excerpt.Of(s), err)
	}
	l, err := ParseDecimalLSN(lsn)
	if err != nil {
		return Position{}, fmt.Errorf("position %q: %w", excerpt.Of(s), err)
	}
	return Position{Timeline: t, LSN: l}, nil
}

// String prints the form ParsePosition reads.
func (p Position) String() string {
	return p.Timeline.String() + "#" + p.LSN.Decimal()
}

// Compare orders positions by timeline, then by LSN, and returns a negative number, zero or a positive number. It
// ignores ancestry: a higher timeline that forked off elsewhere compares as later, so check a History first.
func (p Position) Compare(q Position) int {
	if c := cmp.Compare(p.Timeline, q.Timeline); c != 0 {
		return c
	}
	return cmp.Compare(p.LSN, q.LSN)
}

// IsZero reports whether the position is unknown.
func (p Position) IsZero() bool { return p == Position{} }
