package status

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestAnyTextStaysOneLabelValue(t *testing.T) {
	piece := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{`"`, `\`, "\n", "\xff", `",b="`}))
	rapid.Check(t, func(t *rapid.T) {
		text := labelText([]string{"a", strings.Join(rapid.SliceOf(piece).Draw(t, "pieces"), "")})
		require.True(t, utf8.ValidString(text))
		require.Regexp(t, `^\{a="([^"\\\n]|\\["\\n])*"\}$`, text)
	})
}
