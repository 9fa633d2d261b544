package console

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"pgsqlms/internal/text/secret"
)

// Clean makes untrusted text safe for a terminal. It joins the lines, hides passwords, and replaces unprintable
// characters and invalid UTF-8 with question marks. A standby can choose any name, and could otherwise control root's
// terminal.
func Clean(s string) string {
	lines := strings.FieldsFunc(s, func(r rune) bool { return r == '\n' || r == '\r' })
	return strings.Map(func(r rune) rune {
		if r == '\t' {
			return ' '
		}
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, secret.Hide(strings.Join(lines, "; ")))
}

// Bytes formats a size in steps of 1024: "0 B", "824 kB", "3.2 GB".
func Bytes(n uint64) string {
	const step = 1024
	if n < step {
		return fmt.Sprintf("%d B", n)
	}
	value, unit := float64(n), 0
	units := []string{"B", "kB", "MB", "GB", "TB", "PB", "EB"}
	for value >= step && unit < len(units)-1 {
		value, unit = value/step, unit+1
	}
	if value < 10 {
		return fmt.Sprintf("%.1f %s", value, units[unit])
	}
	return fmt.Sprintf("%.0f %s", value, units[unit])
}

// Duration formats a duration in its two largest units: "0.2 s", "42 s", "3 m 20 s", "2 h 5 m", "4 d 3 h".
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch d = max(d, 0); {
	case d < 50*time.Millisecond:
		return "0 s"
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Truncate(time.Second).Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%d m %d s", d/time.Minute, d%time.Minute/time.Second)
	case d < day:
		return fmt.Sprintf("%d h %d m", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%d d %d h", d/day, d%day/time.Hour)
}

// Time formats a time with its zone, and the zero time as "-".
func Time(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Format("2006-01-02 15:04:05 MST")
}

// Item writes wrapped text. Lines after the first are indented by two more blanks.
func (s Style) Item(b *strings.Builder, indent, text string) {
	for n, part := range Wrap(Clean(text), s.Columns-2-len(indent)) {
		b.WriteString(indent + strings.Repeat(" ", 2*min(n, 1)) + part + "\n")
	}
}

// Wrap breaks text at blanks into lines of at most width characters. A longer word gets a line of its own.
func Wrap(text string, width int) (lines []string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			lines, line = append(lines, line), ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	return append(lines, line)
}

// Clip shortens text to a number of characters.
func Clip(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "~"
	}
	return text
}

// Plural returns a count with its noun: "1 error", "2 errors".
func Plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// FirstLine returns the first line of an error's text; empty for nil.
func FirstLine(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// YesNo returns yes or no for a value, and NotKnown for nil.
func YesNo(b *bool, yes, no string) string {
	switch {
	case b == nil:
		return NotKnown
	case *b:
		return yes
	}
	return no
}

// OrUnknown returns text unless it is empty; then "none" if it was asked for, and otherwise NotKnown.
func OrUnknown(text string, asked bool) string {
	switch {
	case text != "":
		return text
	case asked:
		return "none"
	}
	return NotKnown
}

// The placeholders for a field that does not apply, and for one that is unknown on this node.
const (
	None     = "-"
	NotKnown = "?"
)

// OrNone joins names with commas, and returns "none" for an empty list.
func OrNone(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// And joins names as in "n1, n2 and n3".
func And(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// OrUnset returns s, or "(not set)" if it is empty.
func OrUnset(s string) string {
	if s == "" {
		return "(not set)"
	}
	return s
}
