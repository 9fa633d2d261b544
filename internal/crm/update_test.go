package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func withFailCount(t *testing.T, count string) CIB {
	cib, err := ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources><clone id="c">
		<primitive id="p" type="pgsqlms"><operations><op id="a" name="monitor" interval="9s"/></operations></primitive>
		</clone></resources></configuration><status><node_state id="1" uname="n1"><transient_attributes>
		<instance_attributes><nvpair name="fail-count-p#monitor_9000" value="` + count + `"/></instance_attributes>
		</transient_attributes></node_state></status></cib>`)
	require.NoError(t, err)
	return cib
}

func TestAThresholdIsNotSetBesideOldFailures(t *testing.T) {
	for count, want := range map[string][]string{"0": {"migration-threshold=5"}, "7": nil} {
		cib := withFailCount(t, count)
		assert.Equal(t, want, cib.CloneUpdate(cib.Resources[0], nil, 0).Lacks)
	}
}

func TestALaterRunAddsOnlyAbsentOperations(t *testing.T) {
	cib := withFailCount(t, "0")
	found := cib.Restorations(cib.Resources[0], []Op{
		{Name: "monitor", Role: RolePromoted, Interval: "1s"}, {Name: "monitor", Role: RoleUnpromoted, Interval: "2s"},
	})
	assert.Equal(t, []string{"the operation monitor Promoted"}, found[0].Lacks)
}

func TestAnAddedOperationShortensNoDefaultTimeout(t *testing.T) {
	const onlyStart = `<rule id="r" score="1"><op_expression id="e" name="start"/></rule>`
	for _, c := range []struct{ rule, timeout, want string }{
		{"", "10min", "10min"}, {"", "20s", "60s"}, {onlyStart, "10min", "60s"},
	} {
		cib, err := ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>
			</resources><op_defaults><meta_attributes id="d">` + c.rule + `<nvpair name="timeout" value="` + c.timeout +
			`"/></meta_attributes></op_defaults></configuration></cib>`)
		require.NoError(t, err)
		r, stop := cib.Resources[0], []Op{{Name: "stop", Timeout: "60s"}}
		for _, u := range []Update{cib.CloneUpdate(r, stop, 0), cib.Restorations(r, stop)[0]} {
			assert.Contains(t, u.Change.XML, `timeout="`+c.want+`"`, c)
		}
	}
}

func TestADeletedColocationIsRestored(t *testing.T) {
	const address = `<primitive id="p-ip" type="` + AddressType + `"/>`
	const byHand = `<primitive id="vip" type="IPaddr2"/>`
	const order = `<rsc_order id="o" first="c" first-action="promote" then="vip" then-action="start"/>`
	const inSet = `<rsc_colocation id="x" score="5"><resource_set id="s"><resource_ref id="c"/>
		<resource_ref id="p-ip"/></resource_set></rsc_colocation>`
	rule := func(resource, attribute string) string {
		return `<rsc_location id="l" rsc="` + resource + `"><rule id="r" score="-INFINITY">
			<expression id="e" attribute="` + attribute + `" operation="eq" value="` + linkDown + `"/></rule></rsc_location>`
	}
	for name, c := range map[string]struct {
		resource, constraint string
		restored             bool
	}{
		"deleted":       {address, "", true},
		"replaced":      {address, `<rsc_colocation id="x" rsc="p-ip" with-rsc="c" score="5"/>`, false},
		"in a set":      {address, inSet, false},
		"in a group":    {`<group id="g">` + address + `</group>`, "", false},
		"another agent": {`<primitive id="p-ip" type="Dummy"/>`, "", false},
		"by hand":       {byHand, order + rule("vip", LinkAttribute("vip")), true},
		"by a rule":     {byHand, order + rule("vip", "own"), false},
		"on one node":   {byHand, order + `<rsc_location id="l" rsc="vip" node="n2" score="50"/>`, false},
		"with a rule":   {address, rule("p-ip", "own"), true},
		"unrelated":     {byHand, "", false},
	} {
		cib, err := ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>` +
			c.resource + `</resources><constraints>` + c.constraint + `</constraints></configuration></cib>`)
		require.NoError(t, err)
		r := cib.Resources[0]
		u := cib.AddressesOf(r).ColocationUpdate()
		require.Equal(t, c.restored, len(u.Lacks) > 0, name)
		if c.restored {
			assert.Contains(t, u.Change.XML, `score="INFINITY" rsc="`+u.Resource+`" with-rsc="c" with-rsc-role="Promoted"`)
			assert.Len(t, cib.Restorations(r, nil), 2, "the same run restores the orders")
		}
	}
}
