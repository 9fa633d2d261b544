package wal

import (
	"fmt"
	"strconv"

	"pgsqlms/internal/text/excerpt"
)

// Timeline is a timeline ID. PostgreSQL counts them from 1; zero means that
// none is known.
type Timeline uint32

// ParseTimeline parses a timeline ID in decimal, from 1 to 4294967295, without a sign or a leading zero.
func ParseTimeline(s string) (Timeline, error) {
	n, err := parseDecimal(s, 32)
	if err != nil {
		return 0, fmt.Errorf("timeline %q: %w", excerpt.Of(s), err)
	}
	if n == 0 {
		return 0, fmt.Errorf("timeline %q: timelines count from 1", excerpt.Of(s))
	}
	return Timeline(n), nil
}

// String prints the timeline ID in decimal.
func (t Timeline) String() string {
	return strconv.FormatUint(uint64(t), 10)
}

// HistoryFile returns the name of the timeline's history file in pg_wal, as in "00000002.history". Timeline 1 never has
// one.
func (t Timeline) HistoryFile() string {
	return fmt.Sprintf("%08X.history", uint32(t))
}

// TimelineOfSegment reads the timeline from the name of a WAL segment: 24
// upper-case hexadecimal digits, of which the first eight are the timeline.
func TimelineOfSegment(name string) (Timeline, error) {
	if len(name) != 24 || !all(name, isUpperHex) {
		return 0, fmt.Errorf("WAL file name %q: expected 24 upper-case hexadecimal digits", excerpt.Of(name))
	}
	n, err := parseHex32(name[:8])
	if err != nil || n == 0 {
		return 0, fmt.Errorf("WAL file name %q: timelines count from 1", excerpt.Of(name))
	}
	return Timeline(n), nil
}

// MaxSegmentSize is the size of the largest segment that PostgreSQL allows, in bytes.
const MaxSegmentSize = 1 << 30

// SegmentSuffix returns the last sixteen hexadecimal digits of the name of the WAL segment that holds the byte at l,
// for segments of segmentBytes bytes. Segment sizes are powers of two from 1 MiB to 1 GiB; anything else gives the
// empty string.
func SegmentSuffix(l LSN, segmentBytes uint64) string {
	if segmentBytes < 1<<20 || segmentBytes > MaxSegmentSize || segmentBytes&(segmentBytes-1) != 0 {
		return ""
	}
	number := uint64(l) / segmentBytes
	perFile := (uint64(1) << 32) / segmentBytes
	return fmt.Sprintf("%08X%08X", number/perFile, number%perFile)
}

// SegmentFile returns the name of the segment file with the byte at p.
func (p Position) SegmentFile(segmentBytes uint64) string {
	return fmt.Sprintf("%08X%s", uint32(p.Timeline), SegmentSuffix(p.LSN, segmentBytes))
}

// ParseSegmentFile returns the position at which the segment of that name begins.
func ParseSegmentFile(name string, segmentBytes uint64) (Position, error) {
	t, err := TimelineOfSegment(name)
	if err != nil {
		return Position{}, err
	}
	high, _ := parseHex32(name[8:16])
	low, _ := parseHex32(name[16:])
	p := Position{Timeline: t, LSN: LSN(uint64(high)<<32 + uint64(low)*segmentBytes)}
	if p.SegmentFile(segmentBytes) != name {
		return Position{}, fmt.Errorf("%s names no segment of %d bytes", name, segmentBytes)
	}
	return p, nil
}

func isUpperHex(c byte) bool { return isDigit(c) || (c >= 'A' && c <= 'F') }
