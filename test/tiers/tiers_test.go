package tiers

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var repository = os.DirFS("../..")

// testFunc is one test, as it is declared.
type testFunc struct {
	dir, name  string
	constraint string // of its file's go:build line
}

var (
	declaration = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	buildLine   = regexp.MustCompile(`(?m)^//go:build (.*)$`)
)

// declaredTests returns the tests of the repository, whatever their build tags are.
func declaredTests(t *testing.T) (tests []testFunc) {
	t.Helper()
	for _, top := range []string{"cmd", "internal", "metadata", "test", "tools"} {
		require.NoError(t, fs.WalkDir(repository, top, func(file string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(file, "_test.go") {
				return err
			}
			source, constraint := read(t, file), ""
			if line := buildLine.FindStringSubmatch(source); line != nil {
				constraint = line[1]
			}
			for _, found := range declaration.FindAllStringSubmatch(source, -1) {
				tests = append(tests, testFunc{dir: path.Dir(file), name: found[1], constraint: constraint})
			}
			return nil
		}))
	}
	return tests
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	require.NoError(t, err)
	return string(text)
}

// "go test -run" passes if no test has the name.
func TestMakefileNamesTests(t *testing.T) {
	tests := declaredTests(t)
	commands := read(t, "Makefile") + read(t, "tools/matrix.sh") + read(t, "tools/test-parts.sh")
	names := regexp.MustCompile(`Test[A-Z]\w+`).FindAllString(commands, -1)
	require.NotEmpty(t, names)
	for _, name := range names {
		assert.True(t, slices.ContainsFunc(tests, func(f testFunc) bool { return f.name == name }), name)
	}
}

// No command runs all tests with these build tags, so each has to be chosen by its name or its directory.
func TestEachLongTestHasAPart(t *testing.T) {
	commands := read(t, "Makefile") + read(t, "tools/matrix.sh")
	longTag := regexp.MustCompile(`&& (matrix|soak|qemu)$`)
	for _, f := range declaredTests(t) {
		if longTag.MatchString(f.constraint) && f.name != "TestMain" {
			assert.True(t, strings.Contains(commands, f.name) || strings.Contains(commands, "./"+f.dir+" . "), f.name)
		}
	}
}
