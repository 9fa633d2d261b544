package crm

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const threeNodes = `<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>`

// created returns a CIB of that schema after Create on n1, with more constraints.
func created(t *testing.T, schema, more string) (CIB, Resource, string) {
	t.Helper()
	head := `<cib validate-with="` + schema + `">`
	empty, err := ParseCIB(head + "</cib>")
	require.NoError(t, err)
	text := empty.Create(NewResource{
		Name: "pg", Node: "n1", Params: values{"pgdata": `/srv/"a"&b`},
		VirtualIP: netip.MustParsePrefix("192.0.2.10/24"), IPAgent: AddressType,
		Ops: []Op{{Name: "monitor", Interval: "1s", Timeout: "10s", Role: RolePromoted}},
	}).XML
	c, err := ParseCIB(head + strings.Replace(text, "</constraints>", more+"</constraints>"+threeNodes, 1) + "</cib>")
	require.NoError(t, err)
	r, found := c.Resource("pg")
	require.True(t, found)
	return c, r, text
}

func TestACreatedResourceIsReadBack(t *testing.T) {
	c, r, _ := created(t, "pacemaker-3.9", "")
	assert.True(t, r.Promotable())
	assert.Equal(t, `/srv/"a"&b`, r.Params["pgdata"])
	assert.Equal(t, []string{"192.0.2.10"}, c.Addresses(c.MandatoryFollowers(r)))
	assert.Len(t, c.Orders, 2)
	assert.Empty(t, c.LocationsOf(r), "the constraint of a join prefers no node")
}

func TestAnAddressIsReadInItsCanonicalForm(t *testing.T) {
	_, r, text := created(t, "pacemaker-3.9", "")
	c, err := ParseCIB("<cib>" + strings.Replace(text, "192.0.2.10", "2001:DB8:0::0A", 1) + "</cib>")
	require.NoError(t, err)
	assert.Equal(t, []string{"2001:db8::a"}, c.Addresses(c.MandatoryFollowers(r)))
}

func TestRolesAreSpelledAsTheSchemaNeeds(t *testing.T) {
	for schema, role := range map[string]string{
		"pacemaker-3.5": "Master", "pacemaker-3.10": "Promoted", "pacemaker-4.0": "Promoted",
	} {
		_, _, text := created(t, schema, "")
		assert.Equal(t, 2, strings.Count(text, `role="`+role+`"`), schema)
	}
}

func TestOnlyNodesThatHaveJoinedHaveData(t *testing.T) {
	const exclusive = `<rsc_location id="own" rsc="pg-clone" resource-discovery="exclusive" `
	for more, want := range map[string][]string{
		"":                                   {"n1"},
		Join("pg-clone", "n3").XML:           {"n1", "n3"},
		exclusive + `node="n2" score="50"/>`: {"n1", "n2"},
		exclusive +
			`><rule id="r" score="0"><expression id="e" attribute="db" operation="defined"/></rule></rsc_location>`: {
			"n1", "n2", "n3",
		},
		exclusive +
			`node="n2" score="0" role="Promoted"/>`: {"n1", "n2", "n3"},
	} {
		c, _, _ := created(t, "pacemaker-3.9", more)
		assert.Equal(t, want, c.DatabaseNodes("pg"), more)
	}
}

func TestAnAdministratorsExclusiveConstraintsNeedNoJoin(t *testing.T) {
	c, r, _ := created(t, "pacemaker-3.9", "")
	c.Locations[0].ID = "own"
	assert.False(t, c.AwaitsJoin(r, "n2"))
	assert.Len(t, c.LocationsOf(r), 1)
}
