//go:build realpg

package crm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// What is expected here is Pacemaker's own answer: its tools read the same CIB, from a file.

const (
	realBegin = `<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="nodes-1"><nvpair id="nodes-1-disk" name="disk" value="9"/></instance_attributes></node><node id="2" uname="n2"/></nodes><resources>`
	realStatus = `</configuration><status>
<node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="x"><transient_attributes id="1"><instance_attributes id="status-1">
<nvpair id="s1" name="pingd" value="0"/></instance_attributes></transient_attributes></node_state>
<node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="x"/></status></cib>`
)

// cibFile writes a configuration to a file for Pacemaker's tools, and also returns it as this package parses it.
func cibFile(t *testing.T, resources, rest string) (*Cluster, CIB) {
	t.Helper()
	text := realBegin + resources + "</resources>" + rest + realStatus
	file := filepath.Join(t.TempDir(), "cib.xml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	c, err := ParseCIB(text)
	require.NoError(t, err)
	return New("", []string{"CIB_file=" + file}), c
}

func set(id, more, pgdata string) string {
	head, rule, _ := strings.Cut(more, "<")
	if rule != "" {
		rule = "<" + rule
	}
	return `<instance_attributes id="` + id + `" ` + head + `>` + rule + `<nvpair id="` + id +
		`-d" name="pgdata" value="` + pgdata + `"/></instance_attributes>`
}

func when(id, expression string) string {
	return `<rule id="` + id + `" boolean-op="and">` + expression + `</rule>`
}

func TestRealParametersAreThoseOfTheAgent(t *testing.T) {
	expression := func(id, rest string) string { return `<expression id="` + id + `" ` + rest + `/>` }
	date := func(id, rest string) string { return `<date_expression id="` + id + `" ` + rest }
	for name, sets := range map[string]string{
		"later of equals": set("a", "", "/a") + set("b", "", "/b"),
		"highest score":   set("a", `score="5"`, "/a") + set("b", `score="1"`, "/b") + set("z", "", "/z"),
		"below zero":      set("a", "", "/a") + set("b", `score="-1"`, "/b"),
		"infinity":        set("a", `score="INFINITY"`, "/a") + set("b", `score="999999"`, "/b"),
		"by node": set("a", when("r", expression("e", `attribute="#uname" operation="eq" value="n1"`)),
			"/a") + set("b", `score="-1"`, "/b"),
		"by its attribute": set("a", "", "/a") +
			set("b", when("r", expression("e", `attribute="disk" operation="gt" value="10"`)), "/b"),
		"by one that passes": set("a", "", "/a") +
			set("b", when("r", expression("e", `attribute="pingd" operation="lt" value="1"`)), "/b"),
		"by none": set("a", "", "/a") +
			set("b", when("r", expression("e", `attribute="pingd" operation="not_defined"`)), "/b"),
		"not another": set("a", "", "/a") +
			set("b", when("r", expression("e", `attribute="pingd" operation="ne" value="0"`)), "/b"),
		"by kind": set("a", "", "/a") +
			set("b", when("r", expression("e", `attribute="#kind" operation="eq" value="cluster"`)), "/b"),
		"since a date": set("a", "", "/a") +
			set("b", when("r", date("e", `operation="gt" start="2020-01-01"/>`)), "/b"),
		"until a date": set("a", "", "/a") +
			set("b", when("r", date("e", `operation="lt" end="2020-01-01 12:00:00Z"/>`)), "/b"),
		"for a while": set("a", "", "/a") +
			set("b", when("r", date("e", `operation="in_range" start="2020-01-01T00:00:00Z"><duration id="d" `+
				`years="90" weeks="2"/></date_expression>`)), "/b"),
		"by the calendar": set("a", "", "/a") +
			set("b", when("r", date("e", `operation="date_spec"><date_spec id="s" years="2020-" months="1-12" `+
				`weekdays="1-7" hours="0-23" yeardays="-366"/></date_expression>`)), "/b"),
		"not by the calendar": set("a", "", "/a") + set("b",
			when("r", date("e", `operation="date_spec"><date_spec id="s" years="2020"/></date_expression>`)), "/b"),
	} {
		cluster, cib := cibFile(t, `<clone id="cl"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
			<primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms">`+sets+`</primitive></clone>`, "<constraints/>")
		sameParameters(t, cluster, cib, name)
	}
}

// sameParameters compares what is read here with what Pacemaker says, on each node.
func sameParameters(t *testing.T, cluster *Cluster, cib CIB, name string) {
	t.Helper()
	for _, node := range cib.NodeNames {
		want, err := cluster.Parameters(t.Context(), "p", node)
		require.NoError(t, err, name)
		got := cib.On(node, cib.Resources[0])
		require.Empty(t, got.Undecided, name)
		require.Equal(t, want, got.Params, "%s on %s", name, node)
	}
}

// Templates, sets by reference, and those of the group and the clone around it.
func TestRealParametersFromAround(t *testing.T) {
	const agent = ` class="ocf" provider="heartbeat" type="pgsqlms"`
	for name, resources := range map[string]string{
		"template": `<template id="t"` + agent + `>` + set("ta", "", "/t") +
			`</template><clone id="c"><primitive id="p" template="t">` + set("a", "", "/a") + `</primitive></clone>`,
		"template with a score": `<template id="t"` + agent + `>` + set("ta", `score="2"`, "/t") +
			`</template><clone id="c"><primitive id="p" template="t">` +
			set("a", "", "/a") + `</primitive></clone>`,
		"reference": `<primitive id="other" class="ocf" provider="pacemaker" type="Dummy">` +
			set("shared", `score="7"`, "/s") + `</primitive><clone id="c"><primitive id="p"` + agent + `>` +
			set("a", "", "/a") + `<instance_attributes id-ref="shared"/></primitive></clone>`,
		"clone": `<clone id="cl">` + set("ca", `score="9"`, "/c") + `<primitive id="p"` + agent +
			`/></clone>`,
		"clone and group": `<clone id="cl">` + set("ca", `score="9"`, "/c") + `<group id="g">` + set("ga", "", "/g") +
			`<primitive id="p"` + agent + `/></group></clone>`,
		"its own first": `<clone id="cl">` + set("ca", `score="9"`, "/c") + `<primitive id="p"` + agent + `>` +
			set("a", "", "/a") + `</primitive></clone>`,
	} {
		cluster, cib := cibFile(t, resources, "<constraints/>")
		sameParameters(t, cluster, cib, name)
	}
}

func TestRealMetaAttributes(t *testing.T) {
	meta := func(id, more, name, value string) string {
		return `<meta_attributes id="` + id + `"` + more + `><nvpair id="` + id + `-n" name="` + name + `" value="` +
			value + `"/></meta_attributes>`
	}
	for name, c := range map[string]struct{ clone, primitive, all, attribute string }{
		"primitive before clone": {meta("a", "", "target-role", "Started"), meta("b", "", "target-role", "Stopped"), "",
			"target-role"},
		"clone": {meta("a", "", "is-managed", "false"), "", meta("d", "", "is-managed", "true"),
			"is-managed"},
		"all": {"", "", meta("d", "", "migration-threshold", "5"), "migration-threshold"},
		"score": {"", meta("a", ` score="3"`, "priority", "1") + meta("b", "", "priority", "2"), "",
			"priority"},
		"later": {"", meta("a", "", "priority", "1") + meta("b", "", "priority", "2"), "", "priority"},
	} {
		cluster, cib := cibFile(t, `<clone id="cl">`+c.clone+
			`<primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms">`+c.primitive+`</primitive></clone>`,
			"<constraints/><rsc_defaults>"+c.all+"</rsc_defaults>")
		want, err := cluster.run(t.Context(), "crm_resource", "--resource", "p", "--meta", "--get-parameter",
			c.attribute)
		require.NoError(t, err, name)
		require.Equal(t, strings.TrimSpace(want), cib.Resources[0].Meta[c.attribute], name)
	}
}

// What an instance is while Pacemaker is at work on it, and which constraint a ban is by.
func TestRealStateOfAnActionUnderWay(t *testing.T) {
	resources := `<clone id="cl"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes><primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms"/></clone>
		<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>`
	constraints := `<constraints><rsc_location id="gateway" rsc="cl"><rule id="gateway-r" role="Master" score="-INFINITY" boolean-op="or">
		<expression id="g1" attribute="pingd" operation="lt" value="1"/></rule></rsc_location></constraints>`
	cluster, cib := cibFile(t, resources, constraints)
	file := strings.TrimPrefix(cluster.env[0], "CIB_file=")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	op := func(task, status, code string) string {
		return `<lrm_rsc_op id="x_` + task + `" operation_key="x_` + task + `_0" operation="` + task + `" crm_feature_set="3.3.0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111"
			transition-magic="` + status + `:` + code + `;1:1:0:11111111-1111-1111-1111-111111111111" call-id="` + map[string]string{"start": "1", "promote": "2"}[task] + `" rc-code="` + code + `" op-status="` + status + `" interval="0" last-rc-change="1700000000" exec-time="0" queue-time="0" op-digest="x"/>`
	}
	resource := func(name, kind, ops string) string {
		return `<lrm_resource id="` + name + `" type="` + kind + `" class="ocf" provider="heartbeat">` + ops +
			`</lrm_resource>`
	}
	state := func(ofP, ofIP string) State {
		lrm := `<lrm id="2"><lrm_resources>` + resource("p", "pgsqlms", strings.ReplaceAll(ofP, "x_", "p_")) +
			resource("ip", "IPaddr2", strings.ReplaceAll(ofIP, "x_", "ip_")) + `</lrm_resources></lrm>`
		changed := strings.Replace(string(text), `expected="member" crm-debug-origin="x"/></status>`,
			`expected="member" crm-debug-origin="x">`+lrm+`</node_state></status>`, 1)
		require.NoError(t, os.WriteFile(file, []byte(changed), 0o644))
		out, err := cluster.run(t.Context(), "crm_mon", "-1", "--output-as=xml")
		require.NoError(t, err)
		s, err := ParseState(out)
		require.NoError(t, err, "%s", out)
		return s
	}
	for name, c := range map[string]struct {
		p, ip    string
		role     Role
		underWay string
		address  Instance
	}{
		"promoting": {op("start", "0", "0") + op("promote", "-1", "193"), op("start", "-1", "193"), RoleUnpromoted,
			Promoting, Instance{Role: RoleStopped, Pending: Starting}},
		"promoted": {op("start", "0", "0") + op("promote", "0", "0"), op("start", "0", "0"), RolePromoted, "",
			Instance{Role: RoleStarted}},
		"starting": {op("start", "-1", "193"), op("start", "0", "0"), RoleStopped, Starting, Instance{
			Role: RoleStarted,
		}},
	} {
		s := state(c.p, c.ip)
		p, found := s.On("p", "n2")
		require.True(t, found, name)
		require.Equal(t, [2]string{string(c.role), c.underWay}, [2]string{string(p.Role), p.Pending}, name)
		require.Equal(t, c.underWay != "", p.UnderWay(), name)
		ip, found := s.On("ip", "n2")
		require.True(t, found, name)
		require.Equal(t, [2]string{string(c.address.Role), c.address.Pending},
			[2]string{string(ip.Role), ip.Pending}, name)
	}
	in := cib.InEffect(state(op("start", "0", "0"), op("start", "0", "0")), cib.Resources[0])
	require.Len(t, in, 1)
	require.Equal(t, [3]string{"gateway", "n1", "pingd is less than 1"}, [3]string{in[0].ID, in[0].Node, in[0].While})
	require.True(t, in[0].Rule)
	require.Equal(t, RolePromoted, in[0].Role)
}

// A configuration counts as newer than any that a node has kept, and the record is read by the same path on every node.
func TestRealPreferredCIB(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cib.xml")
	require.NoError(t, os.WriteFile(file, []byte(`<cib crm_feature_set="3.0.14" validate-with="pacemaker-3.0" epoch="8" num_updates="0" admin_epoch="3"><configuration>
		<crm_config><cluster_property_set id="pgsqlms-lineage"><nvpair id="a" name="pgsqlms-p" value="serial=1"/></cluster_property_set></crm_config>
		<nodes/><resources/><constraints/></configuration><status/></cib>`), 0o644))
	c := New("", []string{"CIB_file=" + file})
	require.NoError(t, c.RaiseAdminEpoch(t.Context()))
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(text), `admin_epoch="4"`)
	record, err := c.PropertyAt(t.Context(), "n1", "p")
	require.NoError(t, err)
	require.Equal(t, "serial=1", record)
	record, err = c.PropertyAt(t.Context(), "n1", "q")
	require.NoError(t, err)
	require.Empty(t, record)
}

// A score that PAF has left for ever is found, and no other resource's.
func TestRealLastingScores(t *testing.T) {
	cluster, _ := cibFile(t, `<primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms"/>`, "<constraints/>")
	require.False(t, cluster.MayHavePermanentScores(t.Context(), "p"))
	file := strings.TrimPrefix(cluster.env[0], "CIB_file=")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t,
		os.WriteFile(file, []byte(strings.Replace(string(text), `name="disk"`, `name="master-p"`, 1)), 0o644))
	require.True(t, cluster.MayHavePermanentScores(t.Context(), "p"))
	require.False(t, cluster.MayHavePermanentScores(t.Context(), "other"))
}
