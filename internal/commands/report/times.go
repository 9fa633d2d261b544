package report

import (
	"strings"
	"time"

	"pgsqlms/internal/text/pattern"
)

// parseDated parses a date and a time of day, with or without seconds and a zone.
func parseDated(text string, zone *time.Location) (time.Time, bool) {
	if day := len(time.DateOnly); len(text) > day && text[day] == 'T' {
		text = text[:day] + " " + text[day+1:]
	}
	for _, clock := range []string{" 15:04:05", " 15:04"} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07", " MST"} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+offset, text, zone); err == nil {
				// Go takes an abbreviation that the zone does not have for UTC.
				name, _ := t.Zone()
				return t, offset != " MST" || t.Location() == zone || name == "UTC" || name == "GMT"
			}
		}
	}
	return time.Time{}, false
}

// parseTyped parses the value of --at. A time of day alone means the last such time.
func parseTyped(text string, now time.Time) (time.Time, bool) {
	if text = strings.ToUpper(strings.Join(strings.Fields(text), " ")); text == "NOW" {
		return now, true
	}
	for _, days := range []int{1, 0, -1, -2} { // the text may have a zone, in which it is another day
		t, ok := parseDated(now.AddDate(0, 0, days).Format(time.DateOnly)+" "+text, now.Location())
		if ok && !t.After(now) {
			return t, true
		}
	}
	return parseDated(text, now.Location())
}

var (
	// syslogStamp finds a time without a year at the beginning of a line, and datedStamp one with a year near it.
	syslogStamp = pattern.New(`^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d(?:\.\d+)?`)
	datedStamp  = pattern.New(
		`^.{0,32}?(\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?)(Z| ?[+-]\d\d(?::?\d\d)?| [A-Z]{3,5}\b)?`)

	// continuation matches the further lines of a message: indented, or numbered as PostgreSQL sends them to syslog.
	continuation = pattern.New(`^[\t ]|^.{0,128}?: \[\d+-(?:[2-9]|\d\d+)\] `)
)

// clock reads the times of one log.
type clock struct {
	zone    *time.Location // of a time that names none
	written time.Time      // when the log was last written
}

// timeOf returns the time with which a line begins a message, or zero.
func (c clock) timeOf(line string) time.Time {
	// The search for a colon is much faster than the patterns.
	if !strings.Contains(line[:min(len(line), 64)], ":") || continuation.MatchString(line) {
		return time.Time{}
	}
	found := syslogStamp.FindStringSubmatch(line)
	if found == nil {
		if found = datedStamp.FindStringSubmatch(line); found == nil {
			return time.Time{}
		}
		t, ok := parseDated(found[1]+found[2], c.zone)
		if !ok {
			t, _ = parseDated(found[1], c.zone)
		}
		return t
	}
	t, err := time.ParseInLocation(time.Stamp, found[0], c.zone)
	if err != nil {
		return time.Time{}
	}
	latest := c.written.AddDate(0, 0, 2)
	if this := t.AddDate(latest.Year(), 0, 0); !this.After(latest) {
		return this
	}
	return t.AddDate(latest.Year()-1, 0, 0)
}

// firstIn returns the first time in a piece of a log, whose first line may be incomplete; zero if it has none.
func (c clock) firstIn(piece []byte) time.Time {
	_, whole, _ := strings.Cut(string(piece), "\n")
	for line := range strings.Lines(whole) {
		if t := c.timeOf(line); !t.IsZero() {
			return t
		}
	}
	return time.Time{}
}
