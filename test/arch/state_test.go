package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// foreignState matches the use of a section through another part, such as v.Records.State.Get.
var foreignState = regexp.MustCompile(`\w+\.[A-Z]\w*\.State\.(Get|Update|Save|Flush)`)

// A part's field State is exported only so that package assembly can set it.
func TestAPartOfTheAgentUsesOnlyItsOwnState(t *testing.T) {
	for _, name := range agentSources(t) {
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		assert.Empty(t, foreignState.FindAllString(string(text), -1),
			"%s: expected a method of that part instead", name)
	}
}
