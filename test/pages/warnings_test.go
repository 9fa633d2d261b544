package pages

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// An administrator who reads a warning at night, and searches the reference for its words, finds it there.
func TestEveryWarningIsInTheReference(t *testing.T) {
	known := beginnings(metadata.Warnings())
	found := warnings(t)
	require.NotEmpty(t, found)
	for format, where := range found {
		assert.True(t, known.match(format),
			`%s: the warning %q has no row in metadata/warnings.go; add one, then "make reference"`, where, format)
	}
}

// A row of a warning that is gone misleads.
func TestEveryWarningOfTheReferenceIsInTheSource(t *testing.T) {
	said := literals(t)
	for _, w := range metadata.Warnings() {
		for _, text := range w.Texts {
			known := beginnings([]metadata.Warning{{Texts: []string{text}}})
			found := false
			for _, literal := range said {
				found = found || known.match(literal)
			}
			assert.True(t, found, "no text in internal/ begins with %q: remove it from metadata/warnings.go", text)
		}
	}
}

// What the program tells a person to read is there, where the package has it: below docs/.
func TestPagesThatTheProgramNames(t *testing.T) {
	page := regexp.MustCompile(`([\w./-]+\.md)(?:#([\w-]+))?`)
	for _, text := range literals(t) {
		for _, m := range page.FindAllStringSubmatch(text, -1) {
			file := filepath.Join(root, "docs", strings.TrimPrefix(m[1], "docs/"))
			if assert.FileExists(t, file, "%q", text) && m[2] != "" {
				assert.Contains(t, anchors(t, file), m[2], "%q", text)
			}
		}
	}
}

func TestBeginnings(t *testing.T) {
	known := beginnings(
		[]metadata.Warning{{Texts: []string{"the instance in ... is not down", "... counts as absent: ..."}}})
	assert.True(t, known.match("the instance in %s is not down: %v"))
	assert.True(t, known.match("%q counts as absent: %v within %.3s"))
	assert.False(t, known.match("the instance in %s is down"))
	assert.False(t, known.match("so the instance in %s is not down"), "a row gives the beginning")
}

// texts are patterns for the beginnings of messages.
type texts []*regexp.Regexp

var verbs = regexp.MustCompile(`%[-+ #0]*\d*(?:\.\d+)?[a-zA-Z]`)

func beginnings(rows []metadata.Warning) (known texts) {
	for _, w := range rows {
		for _, text := range w.Texts {
			known = append(known, regexp.MustCompile("^"+strings.ReplaceAll(regexp.QuoteMeta(text), `\.\.\.`, ".*")))
		}
	}
	return known
}

func (known texts) match(format string) bool {
	text := verbs.ReplaceAllString(format, "…")
	for _, k := range known {
		if k.MatchString(text) {
			return true
		}
	}
	return false
}

// warnings are the formats of all warnings of the program, with the place of each, but those that are another text
// alone.
func warnings(t *testing.T) map[string]string {
	found := map[string]string{}
	eachNode(t, func(n ast.Node, where string) {
		if format, ok := warning(n); ok && verbs.ReplaceAllString(format, "") != "" {
			found[format] = where
		}
	})
	return found
}

// literals are all texts in the source.
func literals(t *testing.T) (all []string) {
	eachNode(t, func(n ast.Node, _ string) {
		if e, ok := n.(ast.Expr); ok {
			if text, ok := written(e); ok {
				all = append(all, text)
			}
		}
	})
	return all
}

// eachNode goes through the syntax of the program's source.
func eachNode(t *testing.T, do func(n ast.Node, where string)) {
	t.Helper()
	err := filepath.WalkDir(root+"/internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, path, nil, 0)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if n != nil {
				do(n, files.Position(n.Pos()).String())
			}
			return true
		})
		return nil
	})
	require.NoError(t, err)
}

// warning is the format of a call of Warnf.
func warning(n ast.Node) (string, bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || method.Sel.Name != "Warnf" {
		return "", false
	}
	format, ok := written(call.Args[0])
	if !ok {
		return "a warning whose text is not written where it is given", true // and so in no row
	}
	return format, true
}

// written is a text that stands in the source, also in several pieces.
func written(e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, ok := written(e.X)
		right, too := written(e.Y)
		return left + right, ok && too && e.Op == token.ADD
	}
	return "", false
}
