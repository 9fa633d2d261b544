package ocf

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestAnyTextBecomesOnePrintableLine(t *testing.T) {
	piece := rapid.OneOf(rapid.String(),
		rapid.SampledFrom([]string{"\n", "\r", "\x00", "\x1b[2J", "\xff", "\u2028", "\u202e", "password="}))
	rapid.Check(t, func(t *rapid.T) {
		line := oneLine(strings.Join(rapid.SliceOf(piece).Draw(t, "pieces"), ""))
		require.True(t, utf8.ValidString(line))
		require.False(t, strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }), "%q", line)
	})
}

// journald takes the word before the process ID for the identifier.
func TestSyslogHasOneIdentifier(t *testing.T) {
	log := NewLogger("pgsqlms-ip", "sales-ip", []string{"HA_LOGFACILITY=daemon"}, nil, false)
	require.Regexp(t, `^<28>\w{3} [ \d]\d [\d:]{8} pgsqlms\[\d+\]: pgsqlms-ip\(sales-ip\): WARNING: text$`,
		log.syslogLine(severityWarning, "WARNING: text"))
}
