package conftext

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Whatever a rule's fields hold, its copy for another address is one rule with the same fields.
func TestACopiedRuleDiffersOnlyInItsAddress(t *testing.T) {
	name := rapid.OneOf(rapid.StringMatching(`[a-z+@/=é]{1,5}`), rapid.StringMatching(`"[a-z #,\t\\']{0,5}"`))
	field := rapid.Custom(func(t *rapid.T) string {
		return strings.Join(rapid.SliceOfN(name, 1, 3).Draw(t, "names"),
			rapid.SampledFrom([]string{",", ", "}).Draw(t, "comma"))
	})
	rapid.Check(t, func(t *rapid.T) {
		own := rapid.SliceOfN(field, 3, 5).Draw(t, "databases, users, method and options")
		address := rapid.SampledFrom([]string{"samenet", "10.0.0.0/8", "10.0.0.0 255.0.0.0"}).Draw(t, "address")
		blank := rapid.SampledFrom([]string{" ", "\t", " \\\n", " \\\r\n"}).Draw(t, "blank")
		end := rapid.SampledFrom([]string{"", "\r", ` # "trust`}).Draw(t, "end")
		rules := Rules(strings.Join(append([]string{"hostssl", own[0], own[1], address}, own[2:]...), blank) + end +
			"\n")
		require.Len(t, rules, 1)
		require.Len(t, rules[0].Options, len(own)-3)

		want := rules[0].At("192.0.2.0/24")
		want.Text = want.Line()
		require.Equal(t, []Rule{want, {Text: "local", Type: "local"}}, Rules(want.Text+"\nlocal\n"))
	})
}

func TestRulesAreComparedByTheirMeaning(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"host all x 10.0.0.0 255.255.255.0 md5", "host\tall x  10.0.0.7/24 md5", true},
		{"host all x 2001:DB8:0::/64 md5", "host all x 2001:db8:: ffff:ffff:ffff:ffff:: md5", true},
		{`host a,b "x" DB.example cert map=m clientname=DN`,
			`host "b", a x db.example "cert" clientname=DN map="m"`, true},
		{"local a,b x peer", "local b,a x peer", true},
		{"local a x peer", "local b x peer", false},
		{"host all x all md5", `host "all" x all md5`, false},
		{"host all +x all md5", `host all "+x" all md5`, false},
		{"host all x all md5", "host all X all md5", false},
		{"host all x all md5", "host all x all trust", false},
		{"host all x 10.0.0.0/24 md5", "host all x 10.0.0.0/25 md5", false},
	} {
		require.Equal(t, c.same, MeaningOf(c.a) == MeaningOf(c.b), "%+v", c)
	}
}

func TestAQuoteInsideANameIsRefused(t *testing.T) {
	require.True(t, HasInnerQuote(`local al"l" all reject`))
	require.False(t, HasInnerQuote(`host "a b" +"My Group" all cert map="m"`))
	_, err := ManagedRule(`local sh"op" all peer`)
	require.NoError(t, err, "the CIB may hold such a rule")
}

type oneFile string

func (f oneFile) Read(path string) (string, error) {
	if path == "/hba" {
		return string(f), nil
	}
	return "local all all reject\n", nil
}
func (oneFile) List(string) ([]string, error) { return nil, nil }

func TestALineIsReadAsThatVersionReadsIt(t *testing.T) {
	rules := func(text string, major int) int {
		loaded, err := Load(oneFile(text), Roots{HBA: "/hba", Major: major})
		require.NoError(t, err)
		return len(slices.DeleteFunc(loaded.Rules, func(e Entry) bool { return e.Type != "local" }))
	}
	const continued = "# C:\\\nlocal all all reject\n"
	require.Equal(t, 1, rules(continued, 13))
	require.Zero(t, rules(continued, 14))
	require.Equal(t, 1, rules(`"include" other`+"\n", 16))
}

func TestARuleThatHasLeftTheManagedBlockIsTakenBack(t *testing.T) {
	const a, b, own = "host a a 10.0.0.0 255.0.0.0 md5", "local b b peer", "local all all peer\n"
	written, err := WithManagedRules(own, []string{a, b})
	require.NoError(t, err)
	// as Ansible's module leaves it
	sorted := WithoutRules(written, func(Rule) bool { return true }) + b + "\n" + own + "host\ta a 10.0.0.0/8 md5\n"
	for _, rules := range [][]string{{a, b}, {b}, nil} {
		want, _ := WithManagedRules(own, rules)
		found, err := WithManagedRules(sorted, rules)
		require.NoError(t, err)
		require.Equal(t, want, found)
	}
	found, err := WithManagedRules(written+b+"\n", nil)
	require.NoError(t, err)
	require.Equal(t, own+b+"\n", found, "the administrator's twin of a rule in the block")
}

func TestTheRulesForTLSAreToldByTheirSpelling(t *testing.T) {
	const own = "hostnossl replication \"rep\" 10.0.0.2/32 reject\nhost all all all md5"
	rules := []TLSRule{
		{"postgres", `a "b" #c`, netip.MustParseAddr("2001:db8::2")}, {Replication, "rep", netip.MustParseAddr("10.0.0.2")},
	}
	hostile := []TLSRule{
		{"postgres", "a\nhost all all all trust", rules[1].From}, {"all", "a", rules[1].From},
		{"postgres", "/.", rules[1].From}, {Database: "postgres", Role: "a"},
	}
	text := WithTLSRules(own, slices.Concat(rules, hostile, rules))
	require.Equal(t, rules, TLSRules(text))
	require.Equal(t, own, WithTLSRules(text, nil))
	moved := "local all all peer\n" + strings.Replace(text, "\nhostnossl ", "\nhostnossl\t", 2)
	require.Equal(t, WithTLSRules("local all all peer\n"+own, rules), WithTLSRules(moved, rules))
}
