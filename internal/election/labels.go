package election

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/excerpt"
)

// A record and a ballot are written as "label=value label=value", in ASCII without quotes, so that they pass unchanged
// through the tools, the XML and the logs of every version of Pacemaker. An unknown label comes from a newer agent, and
// is ignored.

// labels is the text of a record or a ballot, split into its values. It keeps the first parse error.
type labels struct {
	values map[string][]string
	err    error
}

// readLabels splits a text such as "serial=17 timeline=5 node=n2" into labels and values. Only the labels named in
// repeated may occur twice.
func readLabels(text string, repeated ...string) *labels {
	l := &labels{values: map[string][]string{}}
	for field := range strings.SplitSeq(text, " ") {
		label, value, found := strings.Cut(field, "=")
		hasLabel := found && isWord(label)
		hasValue := value != "" && isPlain(value)
		switch {
		case !hasLabel || !hasValue:
			l.fail("%q: expected label=value", excerpt.Of(field))
		case len(l.values[label]) > 0 && !slices.Contains(repeated, label):
			l.fail("label %q comes twice", excerpt.Of(label))
		}
		l.values[label] = append(l.values[label], value)
	}
	return l
}

func (l *labels) fail(format string, args ...any) {
	if l.err == nil {
		l.err = fmt.Errorf(format, args...)
	}
}

// text returns the value of a label. A missing label is an error if needed is set.
func (l *labels) text(label string, needed bool) (string, bool) {
	v := l.values[label]
	if len(v) == 0 {
		if needed {
			l.fail("label %q is missing", label)
		}
		return "", false
	}
	return v[0], true
}

// number parses a value such as serial=17. It returns 0 if the label is missing.
func (l *labels) number(label string, needed bool) uint64 {
	s, found := l.text(label, needed)
	if !found {
		return 0
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil || strconv.FormatUint(n, 10) != s {
		l.fail("%s=%s: expected a decimal number", label, excerpt.Of(s))
	}
	return n
}

func (l *labels) timeline(label string, needed bool) wal.Timeline {
	s, found := l.text(label, needed)
	if !found {
		return 0
	}
	t, err := wal.ParseTimeline(s)
	if err != nil {
		l.fail("%s: %w", label, err)
	}
	return t
}

// lsn parses a value such as lsn=0/7000000. It returns 0 if the label is missing.
func (l *labels) lsn(label string, needed bool) wal.LSN {
	s, found := l.text(label, needed)
	if !found {
		return 0
	}
	at, err := wal.ParseLSN(s)
	if err != nil {
		l.fail("%s: %w", label, err)
	}
	return at
}

// system parses a system identifier such as system=7300000000000000001, which may be missing.
func (l *labels) system() string {
	if n := l.number("system", false); n != 0 {
		return strconv.FormatUint(n, 10)
	}
	return ""
}

func writeSystem(b *strings.Builder, system string) {
	if system != "" {
		b.WriteString(" system=" + system)
	}
}

// history parses timeline=5 from=4@0/5000060,3@0/4000028: timeline 5 began where 4 was left at 0/5000060, and timeline
// 4 where 3 was left at 0/4000028.
func (l *labels) history() wal.History {
	timeline := l.timeline("timeline", true)
	if timeline == 0 {
		return wal.History{}
	}
	history := wal.History{Timeline: timeline}
	if text, found := l.text("from", false); found {
		history.Ancestors = l.switchPoints("from", text)
	}
	if parent := history.Parent(); parent.Timeline >= timeline {
		l.fail("from: timeline %d cannot be left for timeline %d", parent.Timeline, timeline)
	}
	return history
}

// switchPoints parses a list of timeline switch points, the latest first, as in 4@0/5000060,3@0/4000028. The result has
// the oldest first.
func (l *labels) switchPoints(label, text string) (ancestors []wal.Ancestor) {
	for _, place := range slices.Backward(strings.Split(text, ",")) {
		timelineText, endText, found := strings.Cut(place, "@")
		timeline, timelineErr := wal.ParseTimeline(timelineText)
		end, endErr := wal.ParseLSN(endText)
		if !found || timelineErr != nil || endErr != nil {
			l.fail("%s: %q: expected timeline@LSN", label, excerpt.Of(place))
			return nil
		}
		if len(ancestors) > 0 {
			// Two timelines may be left at the same LSN, if the later timeline has no WAL.
			if older := ancestors[len(ancestors)-1]; timeline <= older.Timeline || end < older.End {
				l.fail("%s: %s: timelines and the places where they were left go down from left to right",
					label, excerpt.Of(place))
				return nil
			}
		}
		ancestors = append(ancestors, wal.Ancestor{Timeline: timeline, End: end})
	}
	return ancestors
}

// rule parses n1:1:n2,n3 (the primary, how many standbys it needs, and their names), or n1:0.
func (l *labels) rule(label, text string) Rule {
	parts := strings.Split(text, ":")
	if len(parts) < 2 || len(parts) > 3 {
		l.fail("%s=%s: expected primary:number:names", label, excerpt.Of(text))
		return Rule{}
	}
	rule, hasNames := Rule{Primary: l.name(parts[0])}, len(parts) == 3
	need, err := strconv.ParseInt(parts[1], 10, 32)
	isPlainNumber := err == nil && need >= 0 && strconv.Itoa(int(need)) == parts[1] // not +1 or 01
	isAsynchronousWithNames := need == 0 && hasNames
	if !isPlainNumber || isAsynchronousWithNames {
		l.fail("%s=%s: expected a number of standbys, 0 without names", label, excerpt.Of(text))
	}
	rule.Need = int(need)
	if hasNames {
		for name := range strings.SplitSeq(parts[2], ",") {
			rule.Of = append(rule.Of, l.name(name))
		}
	}
	return rule
}

// attempt parses a rule, a colon, and a list of switch points. In n3:1:n1,n2:5@0/7000000,4@0/5000060 the promotion of
// n3 began at 0/7000000 on timeline 5. The remaining switch points are the history of timeline 5.
func (l *labels) attempt(label, text string) Attempt {
	rule, history, found := strings.CutLast(text, ":")
	if !found {
		l.fail("%s=%s: expected primary:number:names:timeline@LSN", label, excerpt.Of(text))
		return Attempt{}
	}
	attempt := Attempt{Rule: l.rule(label, rule)}
	if points := l.switchPoints(label, history); len(points) > 0 {
		last := len(points) - 1
		attempt.At = wal.Position{Timeline: points[last].Timeline, LSN: points[last].End}
		attempt.History = wal.History{Timeline: attempt.At.Timeline, Ancestors: slices.Clip(points[:last])}
		if last == 0 {
			attempt.History.Ancestors = nil
		}
	}
	return attempt
}

func (l *labels) name(s string) string {
	name, ok := unescape(s)
	if !ok {
		l.fail("%q is not how a name is written: letters, digits, . _ - and %%XX", excerpt.Of(s))
	}
	return name
}

func writeHistory(b *strings.Builder, h wal.History) {
	if len(h.Ancestors) > 0 {
		b.WriteString(" from=" + formatSwitchPoints(h))
	}
}

// formatSwitchPoints formats the switch points of h, the latest first.
func formatSwitchPoints(h wal.History) string {
	var texts []string
	for _, a := range slices.Backward(h.Ancestors) {
		texts = append(texts, fmt.Sprintf("%d@%s", a.Timeline, a.End))
	}
	return strings.Join(texts, ",")
}

// text formats the rule as it is stored in the record.
func (r Rule) text() string {
	text := fmt.Sprintf("%s:%d", escape(r.Primary), r.Need)
	for i, name := range r.Of {
		sign := ","
		if i == 0 {
			sign = ":"
		}
		text += sign + escape(name)
	}
	return text
}

// escape encodes an arbitrary name. Letters, digits and . _ - stand for themselves, and any other byte becomes % and
// two hexadecimal digits. So "db 1" becomes db%201. The empty name is a lone %.
func escape(name string) string {
	if name == "" {
		return "%"
	}
	var b strings.Builder
	for i := range len(name) {
		if c := name[i]; isNameByte(c) {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// unescape decodes a name such as db%201, and reports whether escape would have written it that way.
func unescape(s string) (string, bool) {
	if s == "%" {
		return "", true
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b.WriteByte(s[i])
			continue
		}
		if i+2 >= len(s) {
			return "", false
		}
		c, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
		if err != nil {
			return "", false
		}
		b.WriteByte(byte(c))
		i += 2
	}
	name := b.String()
	return name, escape(name) == s // only the canonical encoding is accepted
}

func isNameByte(c byte) bool {
	isLower, isUpper := c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z'
	isLetter, isSign := isLower || isUpper, c == '.' || c == '_' || c == '-'
	return isLetter || isDigit(c) || isSign
}

func isWord(s string) bool {
	return s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz") == ""
}

// isPlain reports whether all of s is printable ASCII without quotes and backslash.
func isPlain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c <= ' ' || c > '~' || strings.IndexByte("\"'\\`", c) >= 0 {
			return false
		}
	}
	return true
}
