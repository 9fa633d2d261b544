package console

import (
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestNoTextAddsALineOrControlsTheTerminal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(
			rapid.SliceOf(rapid.SampledFrom([]string{"a", " ", "\n", "\r", "\x1b[2J", "\x9b", "\u009b", "\u202e",
				"\u2028"})).Draw(t, "text"), "")
		var b strings.Builder
		Style{Columns: LeastColumns}.Table(&b, []string{"NAME"}, []bool{false}, [][]Cell{{{Text: text}}})
		require.Equal(t, 2, strings.Count(b.String(), "\n"))
		require.False(t, strings.ContainsFunc(strings.ReplaceAll(b.String(), "\n", "")+Clean(text),
			func(r rune) bool { return !unicode.IsPrint(r) }))
	})
}
