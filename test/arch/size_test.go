package arch

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mostLines is what can be read in one sitting.
const mostLines = 2000

func TestAPackageOfTheAgentIsReadInOneSitting(t *testing.T) {
	lines := map[string]int{}
	for _, name := range agentSources(t) {
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		lines[path.Dir(name)] += bytes.Count(text, []byte("\n"))
	}
	require.NotEmpty(t, lines)
	for name, n := range lines {
		assert.LessOrEqual(t, n, mostLines, "the lines of %s, without tests: split it", name)
	}
}

// agentSources returns the files of the agent's packages, without tests.
func agentSources(t *testing.T) []string {
	t.Helper()
	names, err := sources("../..")
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !within(path.Dir(name), agentRoot) })
}
