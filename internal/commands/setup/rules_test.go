package setup

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/commands/shared/diagnosis"
)

const warning, refusal = diagnosis.LevelWarning, diagnosis.LevelError

// plannerIn returns a planner of n1 at 10.0.0.1/24, with n2 beside it, and n3 at that address.
func plannerIn(t *testing.T, n3 string) *Planner {
	p, one := newPlanner(t), func(a string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(a)} }
	p.network = network.Addresses{
		Own: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}, Of: map[string][]netip.Addr{
			"n1": one("10.0.0.1"), "n2": one("10.0.0.2"), "n3": one(n3),
		},
	}
	return p
}

func TestALineThatComesBeforeOurRulesIsNamed(t *testing.T) {
	for lines, want := range map[string]diagnosis.Level{
		"host all all 0.0.0.0/0 reject":                refusal,
		"host all all 10.0.0.0 255.0.0.0 reject":       refusal,
		"host all all samenet reject":                  refusal,
		"host all @everybody all reject":               refusal,
		"include last":                                 refusal,
		"host all @missing all md5":                    refusal,
		"host all me all md5\nhost all all all reject": refusal,
		"hostssl all all all reject":                   warning,
		"host all all 10.0.0.128/25 reject":            warning,
		"host shop all all reject":                     warning,
		"host all all .example.com reject":             warning,
		"host all all all ldap ldapbindpasswd=made-up": warning,
		"host replication all n2 reject\n# BEGIN pgsqlms\nhost replication all all md5\n# END pgsqlms": warning,
		"hostnossl all all all reject":                          "",
		"hostssl all all all md5\nhost all all all reject":      "",
		"host all all ::/0 reject\n#host all all all reject":    "",
		"host replication all all reject\nlocal all all reject": "",
	} {
		p := plannerIn(t, "10.0.0.3")
		p.ssl = "on"
		files := texts{p.Layout.HBAFile: lines + "\n", p.Layout.DataDir + "/last": "host all all all reject",
			p.Layout.DataDir + "/everybody": "all"}
		edits := p.hba().AccessEdits(hba.Occasion{Text: lines, First: true},
			[]netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")})
		p.hba().CheckRuleOrder(plan.Edited{Files: files, Edits: edits}, true)
		if want == "" {
			assert.Empty(t, p.Checks, lines)
		} else if assert.Len(t, p.Checks, 1, lines) {
			assert.Equal(t, want, p.Checks[0].Level, lines)
			assert.NotContains(t, p.Checks[0].Found, "made-up")
		}
	}
}

func TestRequireTLS(t *testing.T) {
	for _, c := range []struct {
		ssl, rules string
		want       diagnosis.Level
	}{
		{"on", "host all all 127.0.0.1/32 md5\n", ""},
		{"off", "", refusal},
		{"on", "host all all all md5\n", warning},
		{"on", "# BEGIN pgsqlms\nhost replication all all md5\n# END pgsqlms\n", refusal},
	} {
		p := plannerIn(t, "10.0.0.3")
		p.ssl, p.requireTLS = c.ssl, true
		setuptest.Write(t, p.Layout.HBAFile, c.rules)
		if c.want == "" { // the rules of a first run pass the check of the next
			for _, e := range p.hba().AccessEdits(hba.Occasion{First: true},
				[]netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}) {
				assert.Contains(t, e.Shown, "hostssl")
				assert.NoError(t, p.Apply(e))
			}
		}
		p.hba().CheckTLS()
		var level diagnosis.Level
		for _, found := range p.Checks {
			level = found.Level
		}
		assert.Equal(t, c.want, level, c.rules)
	}
}
