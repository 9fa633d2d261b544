package remove

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

func block(name string, id int, links string) string {
	return fmt.Sprintf("    node {\n%s        name: %s\n        nodeid: %d\n    }\n", links, name, id)
}

func corosyncConf(third string) string {
	return "nodelist {\n" + block("n1", 1, "ring0_addr: n1\n") + block("n2", 2, "ring0_addr: n2\n") + third +
		"}\n\nquorum {\n}\n"
}

func replacement(t *testing.T, file corosyncFile, changes ...change) removalPlan {
	return planRemoval(cluster(t, allJoined, changes...), "n3", host{future: replaced, corosync: file})
}

func TestAReplacementKeepsTheAddressesOfTheNode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "corosync.conf")
	whole := corosyncConf(block("n3", 3, "ring1_addr: fd00::3\nring0_addr: 192.0.2.3\n"))
	require.NoError(t, os.WriteFile(path, []byte(whole), 0o600))
	r := remover{
		Runner: procedure.NewRunner(cli.NewCall(cli.Process{Stdout: &strings.Builder{}})), s: survey.Surveyor{
			CorosyncFile: path,
		},
		o: options{future: replaced}, v: View{Node: "n3"},
	}
	for range 2 { // the second run finds the addresses in the copy
		plan := replacement(t, readCorosyncFile(path, "n3"), released)
		assert.Equal(t, []string{"pcs cluster node add n3 addr=192.0.2.3 addr=fd00::3 --enable --start --wait"},
			plan.Next)
		assert.NotContains(t, fmt.Sprint(plan.Checks), "warning")
		require.NoError(t, r.unlist(t.Context()))
		assert.True(t, crm.AwaitsReplacement(path, "n3"))
		assert.False(t, crm.AwaitsReplacement(path, "n4"), "a node that the file lacks for another reason")
		assert.Equal(t, corosyncFile{path: path, text: corosyncConf(""), before: whole}, readCorosyncFile(path, "n3"))
	}
	require.NoError(t, os.WriteFile(path, []byte(whole), 0o600)) // as pcs does
	assert.False(t, crm.AwaitsReplacement(path, "n3"))
}

func TestAReplacementIsRefused(t *testing.T) {
	usual := corosyncFile{text: corosyncConf(block("n3", 3, ""))}
	for want, plan := range map[string]removalPlan{
		"lacks n2": replacement(t, corosyncFile{text: block("n1", 1, "") + block("n3", 2, "")}, released),
		"would have no quorum": replacement(t, corosyncFile{text: usual.text + block("n4", 4, "") + block("n5", 5, "")},
			released, dead("n2"),
			func(f *survey.Survey) { f.CIB.NodeNames = append(f.CIB.NodeNames, "n4", "n5") }),
		"it is online":                 replacement(t, usual),
		"has no node with the name":    replacement(t, corosyncFile{text: corosyncConf("")}, released),
		"would give its replacement 3": replacement(t, corosyncFile{text: corosyncConf(block("n3", 7, ""))}, released),
	} {
		assert.Contains(t, procedure.ErrorsSincePrompt(plan.Checks), want)
		assert.Empty(t, plan.Steps, want)
	}
}

// A reload of Corosync would cost the last node its quorum.
func TestTheLastNodeStopsCorosyncForAReplacement(t *testing.T) {
	plan := replacement(t, corosyncFile{text: corosyncConf(block("n3", 3, "ring0_addr: n3\n"))}, released, dead("n2"))
	assert.Equal(t, inMaintenanceMode("pcs cluster stop n1 --force",
		"pcs cluster node add n3 --enable --skip-offline --force", "pcs cluster start n3 n1 --wait"), plan.Next)
}

func TestANodeThatStaysGetsNoCommandsOfPcs(t *testing.T) {
	plan := planRemoval(cluster(t, allJoined), "n3", host{future: stays})
	assert.NotEmpty(t, plan.Steps)
	assert.Empty(t, plan.Next)
}
