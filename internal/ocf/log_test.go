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
