package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/text/secret"
)

func TestTheStatusAttributeHoldsNoPassword(t *testing.T) {
	require.Equal(t, "role 'password="+secret.Mask+"' does not exist",
		ShownStatus(`role "password=two words" does not exist`))
}

func TestAnyStatusIsShortAndPrintableASCII(t *testing.T) {
	piece := rapid.OneOf(rapid.String(),
		rapid.SampledFrom([]string{`"`, "`", "\n", "\x7f", "\xff", "password=", strings.Repeat("a", MaxStatus)}))
	rapid.Check(t, func(t *rapid.T) {
		status := ShownStatus(strings.Join(rapid.SliceOf(piece).Draw(t, "pieces"), ""))
		require.Regexp(t, `^[ -~]*$`, status)
		require.False(t, strings.ContainsAny(status, "\"`"), status)
		require.LessOrEqual(t, len(status), MaxStatus)
	})
}
