package guards

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The page writes a function or method as `package.name`, and a test as `TestName` or `TestName/subtest`.
func TestTheInvariantsNameExistingFunctionsAndTests(t *testing.T) {
	const root = "../.."
	page, err := os.ReadFile(root + "/docs/dev/invariants.md")
	require.NoError(t, err)
	declared := declaredFunctions(t, root+"/internal", root+"/test")

	named := regexp.MustCompile("`([a-z]+\\.\\w+|Test\\w+)[`/]").FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, named)
	for _, name := range named {
		assert.True(t, declared[name[1]], "docs/dev/invariants.md names %s, which does not exist", name[1])
	}
}

// declaredFunctions returns the functions of all test files by their names, and all others as directory.name.
func declaredFunctions(t *testing.T, dirs ...string) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func (?:\([^)]*\) )?(\w+)`)
	declared := map[string]bool{}
	add := func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" {
			return err
		}
		prefix := filepath.Base(filepath.Dir(file)) + "."
		if strings.HasSuffix(file, "_test.go") {
			prefix = ""
		}
		text, err := os.ReadFile(file)
		for _, function := range declaration.FindAllSubmatch(text, -1) {
			declared[prefix+string(function[1])] = true
		}
		return err
	}
	for _, dir := range dirs {
		require.NoError(t, filepath.WalkDir(dir, add))
	}
	return declared
}
