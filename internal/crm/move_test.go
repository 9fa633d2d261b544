package crm

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMoveArguments(t *testing.T) {
	for version, role := range map[string]string{
		"2.1.5-a3f44794f94": "--promoted", "3.0.2": "--promoted", "": "--promoted", "2": "--promoted",
		"x.y": "--promoted", "2.0.3-4b1f869f0f": "--master", "1.1.24": "--master",
	} {
		require.Equal(t, []string{"--move", "--resource", "c", role, "--node", "n 2", "--lifetime", "PT91S"},
			MoveArguments("c", "n 2", version, 90*time.Second+time.Millisecond), version)
	}
}

// A name that would end the XPath's string is refused before any program is run.
func TestUnmoveRefusesQuotationMarks(t *testing.T) {
	c := New("/nonexistent", nil)
	require.ErrorContains(t, c.Unmove(t.Context(), "c", "n' or 'a'='a"), "quotation mark")
	require.ErrorContains(t, c.Unmove(t.Context(), `c"`, "n"), "quotation mark")
}

func TestIsMove(t *testing.T) {
	for id, want := range map[string]bool{
		MoveID("c"): true, "cli-ban-c-on-n1": true, "cli-standby-n1": false, "mine": false, "": false,
	} {
		require.Equal(t, want, IsMove(id), id)
	}
}

func TestRules(t *testing.T) {
	text, err := os.ReadFile("testdata/healthy.cib.xml")
	require.NoError(t, err)
	c, err := ParseCIB(string(text))
	require.NoError(t, err)
	require.Equal(t, []string{"pgsql-vip"}, c.Followers(c.Resources[0]))
	require.Equal(t, []Order{
		{ID: "promote-then-vip", First: "pgsqld-clone", FirstAction: "promote", Then: "pgsql-vip", ThenAction: "start",
			Mandatory: true},
		{ID: "demote-then-vip-stop", First: "pgsqld-clone", FirstAction: "demote", Then: "pgsql-vip",
			ThenAction: "stop", Mandatory: true},
	}, c.Orders)

	c, err = ParseCIB(`<cib><configuration><resources><group id="g"><primitive id="a"/><primitive id="b"/></group></resources><constraints>
<rsc_colocation id="l" rsc="g" with-rsc="c" with-rsc-role="Master" score="INFINITY"/>
<rsc_colocation id="away" rsc="x" with-rsc="c" with-rsc-role="Master" score="-INFINITY"/>
<rsc_colocation id="any" rsc="y" with-rsc="c" score="INFINITY"/>
<rsc_order id="o" first="c" then="g"/><rsc_order id="s"><resource_set/></rsc_order>
</constraints></configuration></cib>`)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b"}, c.Followers(Resource{Name: "p", Clone: "c"}))
	require.Equal(t, []string{"a", "b"}, c.Group("g"))
	require.Equal(t, []string{"s"}, c.OrderSets)
	require.Equal(t,
		[]Order{{ID: "o", First: "c", FirstAction: "start", Then: "g", ThenAction: "start", Symmetrical: true,
			Mandatory: true}}, c.Orders)
}

func TestAMoveAppliesOnlyToAMarkedTarget(t *testing.T) {
	dir, until := t.TempDir(), time.Date(2130, 1, 2, 3, 4, 5, 0, time.UTC)
	require.NoError(t, os.WriteFile(dir+"/cibadmin", []byte("#!/bin/sh\nprintf %s \"$6\" >\"$0.xml\"\n"), 0o700))
	read := func(schema, constraint, attribute string) CIB {
		cib, err := ParseCIB(`<cib validate-with="` + schema + `"><configuration><nodes><node id="2" uname="n2"/></nodes><resources>
			<clone id="db-clone"><primitive id="db" type="pgsqlms"/></clone></resources><constraints>` + constraint + `</constraints></configuration>
			<status><node_state id="2" uname="n2"><transient_attributes id="2"><instance_attributes id="s">
			<nvpair id="a" name="` + attribute + `" value="true"/></instance_attributes></transient_attributes></node_state></status></cib>`)
		require.NoError(t, err)
		return cib
	}
	for schema, role := range map[string]string{
		"pacemaker-3.6": "Master", "pacemaker-3.10": "Promoted", "pacemaker-4.0": "Promoted",
	} {
		cib := read(schema, "", "other")
		r := cib.Resources[0]
		require.NoError(t, New(dir, nil).MovePromoted(t.Context(), cib, r, "n2", until))
		written, err := os.ReadFile(dir + "/cibadmin.xml")
		require.NoError(t, err)
		require.Contains(t, string(written), `role="`+role+`"`)
		require.Empty(t, read(schema, string(written), "other").InEffect(State{Asked: time.Now()}, r))
		found := read(schema, string(written), TargetAttribute("db")).InEffect(State{Asked: time.Now()}, r)
		require.Len(t, found, 1)
		require.True(t, CommandNote{ID: MoveID("db-clone"), On: "n2", Until: until}.Describes(found[0]))
	}
}
