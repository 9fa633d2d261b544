package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhatFollowsThePrimary(t *testing.T) {
	set := func(attributes, members string) string {
		return `<resource_set ` + attributes + `><resource_ref id="` +
			strings.ReplaceAll(members, " ", `"/><resource_ref id="`) + `"/></resource_set>`
	}
	primary := set(`role="Promoted"`, "c")
	sets := func(all ...string) string {
		return `<rsc_colocation id="s" score="INFINITY">` + strings.Join(all, "") + `</rsc_colocation>`
	}
	pair := func(resource, with string) string {
		return `<rsc_colocation id="p" score="INFINITY" rsc="` + resource + `" with-rsc="` + with +
			`" with-rsc-role="Promoted"/>`
	}
	for name, c := range map[string]struct{ constraints, want string }{
		"a set of equals":           {sets(set(`sequential="false"`, "ip app"), primary), "ip app"},
		"a chain":                   {sets(set("", "ip app"), primary), "ip app"},
		"a loose chain":             {sets(set(`score="10"`, "ip app"), primary), "ip"},
		"a reversed chain":          {sets(set(`ordering="listed"`, "ip app"), primary), "ip"},
		"three sets":                {sets(set("", "app"), set("", "ip"), primary), "ip app"},
		"the primary follows":       {sets(primary, set("", "ip")), ""},
		"with any instance":         {sets(set("", "ip"), set("", "c")), ""},
		"with a follower's standby": {pair("ip", "c") + sets(set("", "app"), set(`role="Unpromoted"`, "ip")), "ip"},
		"a tag":                     {pair("both", "c"), "ip app"},
		"a tag in a set":            {sets(set(`sequential="false"`, "both"), primary), "ip app"},
		"through a pair":            {pair("app", "ip") + pair("ip", "c"), "ip app"},
		"each follows the other":    {pair("c", "ip") + pair("ip", "c"), "ip"},
	} {
		cib, err := ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>
			<primitive id="ip"/><primitive id="app"/></resources><constraints>` + c.constraints + `</constraints>
			<tags><tag id="both"><obj_ref id="ip"/><obj_ref id="app"/></tag></tags></configuration></cib>`)
		require.NoError(t, err)
		assert.Equal(t, c.want, strings.Join(cib.MandatoryFollowers(cib.Resources[0]), " "), name)
	}
}
