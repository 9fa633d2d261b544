package diagnosis_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
)

// fenced describes a cluster that has fence devices, and no other resource.
type fenced struct {
	twoNodes bool
	qdevice  maybe.Result[bool]
	timeout  string   // stonith-watchdog-timeout of a cluster with sbd; "unset" for none; empty without sbd
	devices  []string // name, agent and host list, separated by spaces
	levels   []string // the attributes of each fencing-level
}

func (f fenced) survey(t *testing.T) survey.Survey {
	s := survey.Survey{Qdevice: f.qdevice}
	var properties, nodes, resources, levels strings.Builder
	if f.timeout != "" {
		properties.WriteString(`<nvpair name="have-watchdog" value="true"/>`)
	}
	if f.timeout != "" && f.timeout != "unset" {
		fmt.Fprintf(&properties, `<nvpair name="stonith-watchdog-timeout" value=%q/>`, f.timeout)
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		if name != "n3" || !f.twoNodes {
			fmt.Fprintf(&nodes, `<node id=%q uname=%[1]q><instance_attributes><nvpair name="rack" `+
				`value="r-%[1]s"/></instance_attributes></node>`, name)
			s.State.Nodes = append(s.State.Nodes, crm.Node{Name: name, Online: true})
		}
	}
	for _, device := range f.devices {
		words := strings.Fields(device)
		fmt.Fprintf(&resources, `<primitive id=%q class="stonith" type=%q><instance_attributes><nvpair `+
			`name="pcmk_host_list" value=%q/></instance_attributes></primitive>`,
			words[0], words[1], strings.Join(words[2:], " "))
		s.State.Instances = append(s.State.Instances, crm.Instance{
			Resource: words[0], Agent: "stonith:" + words[1], Node: "n1", Role: crm.RoleStarted,
		})
	}
	for _, level := range f.levels {
		fmt.Fprintf(&levels, `<fencing-level %s/>`, level)
	}
	var err error
	s.CIB, err = crm.ParseCIB(fmt.Sprintf(`<cib><configuration><crm_config><cluster_property_set `+
		`id="cib-bootstrap-options">%s</cluster_property_set></crm_config>`+
		`<nodes>%s</nodes><resources>%s</resources><fencing-topology>%s</fencing-topology></configuration></cib>`,
		&properties, &nodes, &resources, &levels))
	require.NoError(t, err)
	return s
}

// findings returns the level, code and text of each finding, one on a line.
func (f fenced) findings(t *testing.T) string {
	s := f.survey(t)
	var lines []string
	for _, one := range diagnosis.Fencing(survey.Survey{CIB: s.CIB, State: s.State, Qdevice: s.Qdevice}) {
		lines = append(lines,
			fmt.Sprintf("%s %s: %s; %s; %s", one.Level, one.Code, one.Sentence(), one.Expected, one.ToDo))
	}
	return strings.Join(lines, "\n")
}

func TestFencingByWatchdog(t *testing.T) {
	no, yes := maybe.Answered(false), maybe.Answered(true)
	for name, c := range map[string]struct {
		fenced
		want string
	}{
		"three nodes": {fenced{timeout: "10s"}, `^$`},
		"no sbd":      {fenced{}, `^error no-fence-device: no fence device runs: .*$`},
		"no timeout": {fenced{timeout: "unset"},
			`^error no-fence-device: .*stonith-watchdog-timeout is unset or 0.*docs/fencing.md.*$`},
		"timeout 0": {fenced{timeout: "0"},
			`^error no-fence-device: .*stonith-watchdog-timeout is unset or 0.*$`},
		"a resource and no timeout": {fenced{timeout: "0", devices: []string{"watchdog fence_watchdog"}},
			`^error no-fence-device: .*$`},
		"not for all nodes": {fenced{timeout: "10s", devices: []string{"watchdog fence_watchdog n1 n2"}},
			`^error no-device-of-node: n3: .*$`},
		"two nodes": {fenced{timeout: "10s", twoNodes: true, qdevice: no},
			`^error no-fence-device: two nodes without a qdevice.*$`},
		"two nodes and a qdevice": {fenced{timeout: "10s", twoNodes: true, qdevice: yes}, `^$`},
		"two nodes and no answer": {fenced{timeout: "10s", twoNodes: true, qdevice: maybe.Failed[bool](errSilent)},
			`^unknown no-fence-device: .*$`},
		"two nodes and one device": {fenced{timeout: "10s", twoNodes: true, qdevice: no,
			devices: []string{"pdu fence_apc n1"}}, `^error no-device-of-node: n2: .*$`},
	} {
		assert.Regexp(t, c.want, c.findings(t), name)
		assert.Equal(t, strings.Contains(c.want, "no-fence-device"),
			diagnosis.Of(c.survey(t)).Has(diagnosis.NoFenceDevice), "%s, in status", name)
	}
}

func TestFenceDeviceThatSharesThePower(t *testing.T) {
	const bmc, pdu = "bmc fence_ipmilan n1 n2 n3", "pdu fence_apc_snmp n1 n2 n3"
	const all, last = "n1, n2, n3 depends", "n1, n2, n3 depends.*watchdog as the last fencing level"
	levels := func(devices ...string) (found []string) {
		for n, names := range devices {
			found = append(found, fmt.Sprintf(`target-pattern="^n[0-9]" index="%d" devices=%q`, n+1, names))
		}
		return found
	}
	for name, c := range map[string]struct {
		fenced
		want string // empty for no warning
	}{
		"a BMC":                  {fenced{devices: []string{bmc}}, all + `.*\(bmc\).*docs/fencing.md`},
		"a BMC by two protocols": {fenced{devices: []string{"a fence_ilo4", "b fence_redfish"}}, all},
		"a BMC and kdump": {fenced{devices: []string{bmc, "kdump fence_kdump"}, levels: levels("kdump", "bmc")},
			all},
		"a hypervisor":         {fenced{devices: []string{"vm fence_virsh"}}, ""},
		"an enclosure":         {fenced{devices: []string{"chassis fence_ilo_moonshot"}}, ""},
		"a second device":      {fenced{devices: []string{bmc, pdu}}, ""},
		"a second one for two": {fenced{devices: []string{bmc, "pdu fence_apc n1 n3"}}, "of n2 depends"},
		"a second level":       {fenced{devices: []string{bmc, pdu}, levels: levels("bmc", "pdu")}, ""},
		"both in one level":    {fenced{devices: []string{bmc, pdu}, levels: levels("bmc,pdu")}, all},
		"a device in no level": {fenced{devices: []string{bmc, pdu}, levels: levels("bmc")}, all},
		"the name comes first": {fenced{devices: []string{bmc, pdu},
			levels: append(levels("bmc", "pdu"), `target="n3" index="1" devices="bmc"`)}, "of n3 depends"},
		"levels by attribute": {fenced{devices: []string{bmc, pdu},
			levels: []string{`target-attribute="rack" target-value="r-n2" index="1" devices="bmc"`}}, "of n2 depends"},
		"the watchdog last": {fenced{timeout: "10s", devices: []string{bmc}, levels: levels("bmc", "watchdog")},
			""},
		"the watchdog first": {fenced{timeout: "10s", devices: []string{bmc}, levels: levels("watchdog", "bmc")},
			last},
		"the watchdog unlisted": {fenced{timeout: "10s", devices: []string{bmc}, levels: levels("bmc")}, last},
		"a watchdog, no levels": {fenced{timeout: "10s", devices: []string{bmc}}, last},
		"a watchdog, no timeout": {fenced{timeout: "0", devices: []string{bmc}, levels: levels("bmc", "watchdog")},
			all},
		"watchdogs of two nodes": {fenced{timeout: "10s", twoNodes: true, qdevice: maybe.Answered(false),
			devices: []string{bmc}, levels: levels("bmc", "watchdog")}, "n1, n2 depends"},
	} {
		if c.want == "" {
			assert.Empty(t, c.findings(t), name)
		} else {
			assert.Regexp(t, "^warning fence-device-shares-power: .*"+c.want+".*$", c.findings(t), name)
		}
		assert.Equal(t, c.want != "", check.Diagnose(check.Facts{Survey: c.survey(t)}).Has("fence-device-shares-power"),
			"%s, in check", name)
	}
}
