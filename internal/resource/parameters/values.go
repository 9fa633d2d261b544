package parameters

import (
	"math"
	"strconv"
	"strings"

	"pgsqlms/internal/ocf"
)

// word returns value trimmed and in lower case.
func word(value string) string { return strings.ToLower(strings.TrimSpace(value)) }

// Boolean parses what Pacemaker or PostgreSQL accepts as a boolean. PostgreSQL also accepts an unambiguous prefix.
func Boolean(value string) (is, ok bool) {
	switch w := word(value); {
	case w == "":
		return false, false
	case ocf.IsTrue(w), strings.HasPrefix("true", w), strings.HasPrefix("yes", w):
		return true, true
	case ocf.IsFalse(w), strings.HasPrefix("false", w), w == "of":
		return false, true
	}
	return false, false
}

// number parses an unsigned decimal number that fits into the given number of bits.
func number(value string, bits int) (uint64, bool) {
	n, err := strconv.ParseUint(word(value), 10, bits)
	return n, err == nil
}

// memoryUnits are PostgreSQL's, in lower case.
var memoryUnits = map[string]float64{"b": 1, "kb": 1 << 10, "mb": 1 << 20, "gb": 1 << 30, "tb": 1 << 40}

// Size parses a whole number of bytes, or any number with a unit. It rounds up, because 0 would mean no limit.
func Size(value string) (bytes uint64, ok bool) {
	w := word(value)
	unit := strings.TrimLeft(w, "0123456789.")
	if unit == "" {
		return number(w, 63)
	}
	n, err := strconv.ParseFloat(strings.TrimSuffix(w, unit), 64)
	factor, known := memoryUnits[strings.TrimSpace(unit)]
	if err != nil || !known || n*factor >= math.MaxInt64 {
		return 0, false
	}
	return uint64(math.Ceil(n * factor)), true
}

// The rates that a server accepts for a base backup (MAX_RATE_LOWER and MAX_RATE_UPPER in basebackup.h).
const (
	minRate = 32 << 10
	maxRate = 1 << 30
)

// Rate parses 0 or a size per second: 100MB, 100MB/s, or 100M as for pg_basebackup. The size needs a unit, because
// pg_basebackup takes a bare number for kilobytes, and Size takes it for bytes.
func Rate(value string) (bytes uint64, ok bool) {
	w := strings.TrimSuffix(word(value), "/s")
	if strings.Trim(w, "0123456789") == "" {
		return 0, w == "0"
	}
	bytes, ok = Size(strings.TrimSuffix(w, "b") + "b")
	return bytes, ok && (bytes == 0 || bytes >= minRate && bytes <= maxRate)
}
