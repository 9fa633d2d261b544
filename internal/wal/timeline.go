package wal

import (
	"fmt"
	"strconv"
)

// Timeline is a timeline ID. PostgreSQL counts them from 1; zero means that
// none is known.
type Timeline uint32

// ParseTimeline parses a timeline ID in decimal, from 1 to 4294967295, without a sign or a leading zero.
func ParseTimeline(s string) (Timeline, error) {
	n, err := parseDecimal(s, 32)
	if err != nil {
		return 0, fmt.Errorf("timeline %q: %w", clip(s), err)
	}
	if n == 0 {
		return 0, fmt.Errorf("timeline %q: timelines count from 1", clip(s))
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
		return 0, fmt.Errorf("WAL file name %q: expected 24 upper-case hexadecimal digits", clip(name))
	}
	n, err := parseHex32(name[:8])
	if err != nil || n == 0 {
		return 0, fmt.Errorf("WAL file name %q: timelines count from 1", clip(name))
	}
	return Timeline(n), nil
}

// SegmentSuffix returns the last sixteen hexadecimal digits of the name of the WAL segment that holds the byte at l,
// for segments of segmentBytes bytes. Segment sizes are powers of two from 1 MiB to 1 GiB; anything else gives the
// empty string.
func SegmentSuffix(l LSN, segmentBytes uint64) string {
	if segmentBytes < 1<<20 || segmentBytes > 1<<30 || segmentBytes&(segmentBytes-1) != 0 {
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

// NextSegment returns the name of the following segment on the same timeline; empty if name is not a segment's.
func NextSegment(name string, segmentBytes uint64) string {
	if _, err := TimelineOfSegment(name); err != nil || SegmentSuffix(0, segmentBytes) == "" {
		return ""
	}
	high, errHigh := parseHex32(name[8:16])
	low, errLow := parseHex32(name[16:])
	if errHigh != nil || errLow != nil {
		return ""
	}
	return name[:8] + SegmentSuffix(LSN(uint64(high)<<32+(uint64(low)+1)*segmentBytes), segmentBytes)
}

func isUpperHex(c byte) bool { return isDigit(c) || (c >= 'A' && c <= 'F') }
