package arch

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/attribute"
)

// clusterPackages declare, wrap and fake the interface to Pacemaker.
var clusterPackages = []string{agentRoot + "/system", agentRoot + "/pacemaker", agentTest}

// agentMatches returns, by file, the first group of each match in the agent's sources outside clusterPackages.
func agentMatches(t *testing.T, pattern string) map[string][]string {
	t.Helper()
	found, expression := map[string][]string{}, regexp.MustCompile(pattern)
	for _, name := range agentSources(t) {
		if slices.Contains(clusterPackages, path.Dir(name)) {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		for _, match := range expression.FindAllStringSubmatch(string(text), -1) {
			found[name] = append(found[name], match[1])
		}
	}
	return found
}

// A part that held the bare interface would call Pacemaker without a timeout, and write without a quorum.
func TestTheAgentCallsPacemakerThroughItsClient(t *testing.T) {
	holders := []string{
		agentRoot + "/assembly/assembly.go", // makes the client
		agentRoot + "/action/action.go",     // asks for the node's name when a person runs an action
	}
	for name := range agentMatches(t, `\b(system\.Cluster)\b`) {
		assert.Contains(t, holders, name, "expected pacemaker.Client instead")
	}
	assert.Empty(t, agentMatches(t, `\.Cluster\.(\w+)\(`), "expected a call of Env.CRM instead")
}

func TestOneFunctionWatchesTheFileOfTheCIB(t *testing.T) {
	assert.Empty(t, agentMatches(t, `\.(CIBSaved)\(`), "expected system.CIBChanged instead")
}

func TestTheTableHasEachAttributeThatAPackageNames(t *testing.T) {
	owners := map[string]string{}
	for _, a := range attribute.Table {
		owners[a.Name] = path.Join(agentRoot, a.Owner)
	}
	named := agentMatches(t, `\b[aA]ttr[A-Z]\w* += "([^"]+)"`)
	require.NotEmpty(t, named)
	for file, names := range named {
		for _, name := range names {
			assert.Equal(t, path.Dir(file), owners[name], "the owner of %s in attribute.Table", name)
		}
	}
}
