package crm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The expectations are Pacemaker's own: TestRealParametersAreThoseOfTheAgent asks its tools.
func TestParametersOfSeveralSets(t *testing.T) {
	read := func(sets string) CIB {
		c, err := ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources><clone id="cl">
			<primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms">` + sets + `</primitive></clone></resources></configuration></cib>`)
		require.NoError(t, err)
		return c
	}
	set := func(more, rule, pgdata string) string {
		return `<instance_attributes ` + more + `>` + rule + `<nvpair name="pgdata" value="` + pgdata +
			`"/></instance_attributes>`
	}
	for want, sets := range map[string]string{
		"/later":  set("", "", "/a") + set("", "", "/later"),
		"/higher": set(`score="5"`, "", "/higher") + set(`score="1"`, "", "/b") + set("", "", "/c"),
	} {
		require.Equal(t, want, read(sets).Resources[0].Params["pgdata"])
	}
	ofN1 := read(set("", "", "/all") +
		set(`score="1"`, `<rule><expression attribute="#uname" operation="eq" value="n1"/></rule>`, "/n1"))
	require.Equal(t, "/n1", ofN1.On("n1", ofN1.Resources[0]).Params["pgdata"])
	require.Equal(t, "/all", ofN1.On("n2", ofN1.Resources[0]).Params["pgdata"])

	// A copy on disk has no attributes that last until a reboot, and nobody may guess.
	r := read(set("", "", "/all") +
		set(`score="1"`, `<rule><expression attribute="volume" operation="eq" value="new"/></rule>`, "/new"))
	require.Equal(t, []string{"pgdata"}, r.On("n1", r.Resources[0]).Undecided)
}

// An operation of its own takes the place of its template's for the same role; the list may be
// another resource's.
func TestOperationsOfTemplates(t *testing.T) {
	c, err := ParseCIB(`<cib><configuration><resources><template id="t" type="pgsqlms"><operations id="o"><op id="1" name="start" timeout="60s"/>
		<op id="2" name="monitor" interval="9s" role="Promoted"/></operations></template>
		<primitive id="a" template="t"><operations><op id="3" name="start" timeout="90s"/></operations></primitive>
		<primitive id="b" type="pgsqlms"><operations id-ref="o"/></primitive></resources></configuration></cib>`)
	require.NoError(t, err)
	timeouts := func(r Resource) (all []string) {
		for _, op := range r.Ops {
			all = append(all, op.Name+" "+op.Timeout+op.Interval)
		}
		return all
	}
	require.Equal(t, []string{"start 90s", "monitor 9s"}, timeouts(c.Resources[0]))
	require.Equal(t, []string{"start 60s", "monitor 9s"}, timeouts(c.Resources[1]))
}

// One that ran out of time has an exit code that is nobody's, and has failed.
func TestOutcomeOfAnOperation(t *testing.T) {
	c, err := ParseCIB(`<cib><configuration/><status><node_state uname="n1"><lrm><lrm_resources><lrm_resource id="p">
		<lrm_rsc_op operation="promote" rc-code="1" op-status="2"/><lrm_rsc_op operation="start" rc-code="193" op-status="-1"/>
		<lrm_rsc_op operation="monitor" rc-code="8" op-status="0"/><lrm_rsc_op operation="demote" rc-code="1" op-status="0"/>
		</lrm_resource></lrm_resources></lrm></node_state></status></cib>`)
	require.NoError(t, err)
	for task, want := range map[string][2]bool{
		"promote": {false, true}, "start": {false, false}, "monitor": {true, false}, "demote": {true, true},
	} {
		op, found := c.Last("p", "n1", task)
		require.True(t, found, task)
		require.Equal(t, want, [2]bool{op.Done, op.Failed}, task)
	}
}

func TestOrderByScore(t *testing.T) {
	for text, want := range map[string][2]bool{
		``: {true, true}, `score="0"`: {false, true}, `score="INFINITY"`: {true, true},
		`kind="optional"`: {false, true}, `kind="Serialize" symmetrical="true"`: {false, false},
		`kind="Mandatory" score="0" symmetrical="false"`: {true, false},
	} {
		c, err := ParseCIB(`<cib><configuration><constraints><rsc_order id="o" first="a" then="b" ` + text +
			`/></constraints></configuration></cib>`)
		require.NoError(t, err)
		require.Equal(t, want, [2]bool{c.Orders[0].Mandatory, c.Orders[0].Symmetrical}, text)
	}
}
