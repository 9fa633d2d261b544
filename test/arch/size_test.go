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

// mostLines is what can be read in one sitting, for each package in and below a directory.
var mostLines = map[string]int{agentRoot: 2000, operatorRoot: 3200}

func TestAPackageIsReadInOneSitting(t *testing.T) {
	names, err := sources("../..")
	require.NoError(t, err)
	lines := map[string]int{}
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		lines[path.Dir(name)] += bytes.Count(text, []byte("\n"))
	}
	for root, most := range mostLines {
		require.NotZero(t, lines[root])
		for name, n := range lines {
			assert.False(t, within(name, root) && n > most,
				"%s has %d lines without tests, expected at most %d: split it", name, n, most)
		}
	}
}

// agentSources returns the files of the agent's packages, without tests.
func agentSources(t *testing.T) []string {
	t.Helper()
	names, err := sources("../..")
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !within(path.Dir(name), agentRoot) })
}
