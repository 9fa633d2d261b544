// Package setuptest has what the tests of setup, adopt and leave share: files, fake tools, CIBs and a real server.
package setuptest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// NewBuilder returns a builder of n1, on a machine that is an empty directory, with the test's user as the system user.
func NewBuilder(t *testing.T) plan.Builder {
	root := t.TempDir()
	user := runner.User{Name: "postgres", UID: uint32(os.Geteuid()), GID: uint32(os.Getegid()), Home: root}
	b := plan.Builder{Root: root, Layout: local.PlainLayout(user, root, root+"/data")}
	b.Resource, b.Node, b.Layout.Port = "pgsqld", "n1", local.DefaultPort
	return b
}

func Write(t *testing.T, path, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o640))
}

func ContentOf(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// FakeTool writes a program that prints a text, and appends its arguments to the file PATH.calls.
func FakeTool(t *testing.T, path, output string) {
	Write(t, path, "#!/bin/sh\necho \"$@\" >>\"$0.calls\"\ncat <<'END'\n"+output+"\nEND\n")
	require.NoError(t, os.Chmod(path, 0o755))
}

// CIBWith returns a CIB with a resource, its virtual IP, another address, and more constraints.
func CIBWith(constraints string) string {
	return `<cib><configuration><crm_config><cluster_property_set id="set">
		<nvpair id="record" name="pgsqlms-pgsqld"/><nvpair id="other-record" name="pgsqlms-pgsqld2"/>
			</cluster_property_set></crm_config>
		<resources><clone id="clone"><primitive id="pgsqld" type="pgsqlms"/></clone>
		<primitive id="ip" type="IPaddr2"><instance_attributes><nvpair name="ip" value="203.0.113.9"/>
		<nvpair name="cidr_netmask" value="32"/><nvpair name="nic" value="eth7"/></instance_attributes></primitive>
		<primitive id="other" type="IPaddr2"/></resources>
		<constraints><rsc_colocation id="with" score="INFINITY" rsc="ip" with-rsc="clone" with-rsc-role="Promoted"/>
		<rsc_location id="other-place" rsc="other" node="n1" score="1"/>` + constraints + `</constraints>
			</configuration></cib>`
}

// AdoptionCIB returns the CIB of the nodes a and b.
func AdoptionCIB(role, record, constraints string) string {
	return `<cib><configuration><crm_config><cluster_property_set id="pgsqlms">
		<nvpair id="r" name="pgsqlms-pgsqld" value="` + record + `"/>
		</cluster_property_set></crm_config><nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes><resources>
			<clone id="db">
		<meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
			<nvpair id="t" name="target-role" value="` + role + `"/></meta_attributes>
		<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources>
			<constraints>` + constraints + `</constraints></configuration></cib>`
}

const RebuildOfA = `<rsc_location id="pgsqlms-rebuild-db-on-a" rsc="db" node="a" score="-INFINITY"/>`

func RefusalsIn(p plan.Plan) (text string) {
	for _, found := range p.Checks {
		if found.Level == diagnosis.LevelError {
			text += found.Found + "\n"
		}
	}
	return text
}

func CommandsIn(p plan.Plan) (text string) {
	for _, s := range p.Steps {
		text += s.ByHand + "\n"
	}
	return text
}

func BanOf(kind, node string) crm.Location {
	return crm.Location{ID: "pgsqlms-" + kind + "-db-on-" + node, Resource: "db", Node: node, Score: -crm.Infinity}
}
