package arch

import (
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mostStatements is what can be read in one sitting, for each package of the agent and each command. Comments and
// line breaks are free.
var mostStatements = map[string]int{agentRoot: 950, commandsRoot: 1550}

func TestAPackageIsReadInOneSitting(t *testing.T) {
	names, err := sources("../..")
	require.NoError(t, err)
	statements := map[string]int{}
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", name), nil, 0)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			_, isStatement := node.(ast.Stmt)
			if _, isBlock := node.(*ast.BlockStmt); isStatement && !isBlock {
				statements[path.Dir(name)]++
			}
		}
	}
	for root, most := range mostStatements {
		require.NotZero(t, statements[root])
		for name, n := range statements {
			_, hasRow := mayImport[name]
			assert.False(t, within(name, root) && !hasRow && n > most,
				"%s has %d statements without tests, expected at most %d: split it", name, n, most)
		}
	}
}

// A tab counts as four columns. A test may have longer lines for its data, such as a CIB or the lines of a log.
func TestLinesEndAt120Columns(t *testing.T) {
	withoutSuffix := []string{"../../Makefile", "../../.ci/run"}
	check := func(name string, _ fs.DirEntry, err error) error {
		isGo := strings.HasSuffix(name, ".go")
		if err != nil || !isGo && !strings.HasSuffix(name, ".sh") && !slices.Contains(withoutSuffix, name) {
			return err
		}
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		var data map[int]bool
		if strings.HasSuffix(name, "_test.go") {
			data = linesWithStrings(text)
		}
		for n, line := range strings.Split(string(text), "\n") {
			if columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t"); columns > 120 && !data[n+1] {
				t.Errorf("%s:%d has %d columns, expected at most 120", name, n+1, columns)
			}
		}
		return nil
	}
	for _, top := range []string{".ci", "Makefile", "cmd", "internal", "metadata", "packaging", "test", "tools"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("../..", top), check))
	}
}

// linesWithStrings returns the numbers of the lines that have a string literal, or a part of one.
func linesWithStrings(source []byte) map[int]bool {
	lines := map[int]bool{}
	file := token.NewFileSet().AddFile("", -1, len(source))
	var tokens scanner.Scanner
	tokens.Init(file, source, nil, 0)
	for at, kind, text := tokens.Scan(); kind != token.EOF; at, kind, text = tokens.Scan() {
		for n := 0; kind == token.STRING && n <= strings.Count(text, "\n"); n++ {
			lines[file.Line(at)+n] = true
		}
	}
	return lines
}

// agentSources returns the files of the agent's packages, without tests.
func agentSources(t *testing.T) []string {
	t.Helper()
	names, err := sources("../..")
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !within(path.Dir(name), agentRoot) })
}
