package pages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each command counts once for each node on which it is typed.
func TestTheQuickStartHasAsManyCommandsAsItSays(t *testing.T) {
	page := read(t, "docs/quickstart.md")
	steps, err := parse(page)
	require.NoError(t, err)
	commands := 0
	for _, s := range steps {
		if s.kind == "on" && s.task != "Try it" && s.task != "Run a drill" {
			assert.NotRegexp(t, `[;&|<>]`, s.script, "one command in a line, and no file is written")
			commands += len(s.words) * strings.Count(s.script, "\n")
		}
	}
	assert.Equal(t, 9, commands)
	assert.Contains(t, page, "nine commands")
	assert.NotContains(t, page, "--force")
}

// Only the quick start's test types these commands on a machine without the packages.
func TestANewMachineIsPreparedAsInTheQuickStart(t *testing.T) {
	packages := blockUnder(read(t, "docs/quickstart.md"), "1. Packages")
	assert.Equal(t, packages+"pcs cluster destroy\n", blockUnder(read(t, "docs/nodes.md"), "Prepare a machine"))
}
