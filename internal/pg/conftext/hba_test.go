package conftext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Whatever a rule's fields hold, its copy for another address is one rule with the same fields.
func TestACopiedRuleDiffersOnlyInItsAddress(t *testing.T) {
	name := rapid.OneOf(rapid.StringMatching(`[a-z+@/=é]{1,5}`), rapid.StringMatching(`"[a-z #,\t\\']{0,5}"`))
	field := rapid.Custom(func(t *rapid.T) string {
		return strings.Join(rapid.SliceOfN(name, 1, 3).Draw(t, "names"), rapid.SampledFrom([]string{",", ", "}).Draw(t, "comma"))
	})
	rapid.Check(t, func(t *rapid.T) {
		own := rapid.SliceOfN(field, 3, 5).Draw(t, "databases, users, method and options")
		address := rapid.SampledFrom([]string{"samenet", "10.0.0.0/8", "10.0.0.0 255.0.0.0"}).Draw(t, "address")
		blank := rapid.SampledFrom([]string{" ", "\t", " \\\n", " \\\r\n"}).Draw(t, "blank")
		end := rapid.SampledFrom([]string{"", "\r", ` # "trust`}).Draw(t, "end")
		rules := Rules(strings.Join(append([]string{"hostssl", own[0], own[1], address}, own[2:]...), blank) + end + "\n")
		require.Len(t, rules, 1)
		require.Len(t, rules[0].Options, len(own)-3)

		want := rules[0].At("192.0.2.0/24")
		want.Text = want.Line()
		require.Equal(t, []Rule{want, {Text: "local", Type: "local"}}, Rules(want.Text+"\nlocal\n"))
	})
}
