package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhichResourcesAreTooSticky(t *testing.T) {
	const follows = `<rsc_colocation id="1" score="INFINITY" rsc="ip" with-rsc="c" with-rsc-role="Promoted"/>`
	for name, c := range map[string]struct {
		stickiness, constraints string
		expect                  []string
	}{
		"an ordinary value": {"100", follows, nil},
		"the old guides":    {"INFINITY", follows, []string{"ip"}},
		"through another": {"INFINITY", `<rsc_colocation id="2" score="100" rsc="app" with-rsc="ip"/>` + follows,
			[]string{"app", "ip"}},
		"kept apart": {"INFINITY", `<rsc_colocation id="2" score="-INFINITY" rsc="app" with-rsc="c"/>`, nil},
		"a set": {"INFINITY", `<rsc_colocation id="2" score="INFINITY"><resource_set id="t"><resource_ref id="ip"/>
			</resource_set><resource_set id="s" role="Promoted"><resource_ref id="c"/></resource_set>
			</rsc_colocation>`, []string{"ip"}},
	} {
		cib, err := ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>
			<primitive id="ip"/><primitive id="app"/></resources><constraints>` + c.constraints + `</constraints>
			<rsc_defaults><meta_attributes id="d"><nvpair id="e" name="resource-stickiness" value="` + c.stickiness +
			`"/></meta_attributes></rsc_defaults></configuration></cib>`)
		require.NoError(t, err)
		assert.ElementsMatch(t, c.expect, cib.TooSticky(cib.Resources[0]), name)
	}
}
