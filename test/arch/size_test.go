package arch

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mostLines is what can be read in one sitting.
const mostLines = 1500

func TestAPackageOfTheAgentIsReadInOneSitting(t *testing.T) {
	imports, err := scan("../..")
	require.NoError(t, err)
	seen, lines := map[string]bool{}, map[string]int{}
	for _, i := range imports {
		if seen[i.file] || !within(i.from, agentRoot) {
			continue
		}
		seen[i.file] = true
		text, err := os.ReadFile(filepath.Join("../..", i.file))
		require.NoError(t, err)
		lines[i.from] += bytes.Count(text, []byte("\n"))
	}
	require.NotEmpty(t, lines)
	for name, n := range lines {
		assert.LessOrEqual(t, n, mostLines, "the lines of %s, without tests: split it", name)
	}
}
