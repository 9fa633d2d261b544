package guards

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestListsMatchTheSource(t *testing.T) {
	const root = "../.."
	all, err := Read(root)
	require.NoError(t, err)
	_, err = switchableSources(root, all)
	assert.NoError(t, err)

	extensions := map[string]string{"TestSavedPlans": ".json", "TestScripts": ".txt"}
	for _, g := range all {
		for _, test := range g.Tests {
			_, err := suiteOf(root, test)
			assert.NoError(t, err, "guard %s", g.Name)
			if names := strings.Split(test.Name, "/"); len(names) > 1 && extensions[names[0]] != "" {
				file := filepath.Join(root, test.Dir, "testdata", names[1]+extensions[names[0]])
				assert.FileExists(t, file, "guard %s", g.Name)
			}
		}
	}
}
