package crm

import (
	"strconv"
	"strings"
	"time"
)

// Duration parses a timeout as Pacemaker does (crm_get_msec): a number, whose fraction is ignored, and a unit, of which
// only the prefix counts. The default unit is seconds.
func Duration(text string) (d time.Duration, ok bool) {
	n, rest, ok := leadingNumber(strings.TrimSpace(text))
	if !ok {
		return 0, false
	}
	unit := strings.ToLower(strings.TrimSpace(strings.TrimLeft(rest, "."+digits)))
	if unit == "" {
		return n * time.Second, true
	}
	for _, u := range durationUnits {
		if strings.HasPrefix(unit, u.prefix) {
			return n * u.length, true
		}
	}
	return 0, false
}

var durationUnits = []struct {
	prefix string
	length time.Duration
}{{"ms", time.Millisecond}, {"us", time.Microsecond}, {"s", time.Second}, {"m", time.Minute}, {"h", time.Hour}}

// Interval parses an operation's interval as Pacemaker does (crm_parse_interval_spec): as a timeout, or as an ISO 8601
// duration.
func Interval(text string) (d time.Duration, ok bool) {
	rest, iso := strings.CutPrefix(text, "P")
	if !iso {
		return Duration(text)
	}
	const day = 24 * time.Hour
	units := map[byte]time.Duration{
		'Y': 365 * day, 'M': 30 * day, 'W': 7 * day, 'D': day, 'H': time.Hour, 'S': time.Second,
	}
	for rest = strings.TrimSpace(rest); rest != ""; rest = rest[1:] {
		if rest[0] == 'T' {
			units['M'] = time.Minute
			continue
		}
		var n time.Duration
		if n, rest, ok = leadingNumber(rest); !ok || rest == "" || units[rest[0]] == 0 {
			return 0, false
		}
		d += n * units[rest[0]]
	}
	return d, ok
}

const digits = "0123456789"

func leadingNumber(text string) (n time.Duration, rest string, ok bool) {
	rest = strings.TrimLeft(text, digits)
	number, err := strconv.ParseInt(text[:len(text)-len(rest)], 10, 32)
	return time.Duration(number), rest, err == nil
}
