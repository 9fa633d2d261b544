package survey

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// droppedLast returns the calls in a package whose last result is assigned to _, by source position.
func droppedLast(t *testing.T, patterns ...string) map[string]string {
	t.Helper()
	var files []string
	for _, pattern := range patterns {
		matches, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, matches, pattern)
		files = append(files, matches...)
	}
	found, set := map[string]string{}, token.NewFileSet()
	for _, name := range slices.DeleteFunc(files, func(name string) bool {
		return strings.HasSuffix(name, "_test.go")
	}) {
		file, err := parser.ParseFile(set, name, nil, 0)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if a, is := node.(*ast.AssignStmt); is && nameOf(a.Lhs[len(a.Lhs)-1]) == "_" {
				found[set.Position(a.Pos()).String()] = nameOf(a.Rhs[0])
			}
		}
	}
	return found
}

func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return nameOf(e.Fun)
	}
	return ""
}

// A survey keeps the error of each probe, and no condition or command takes an answer without it.
func TestNoErrorOfAProbeIsDropped(t *testing.T) {
	// their last result says something else
	noErrors := []string{"Cut", "Deadline", "Node", "On", "OutsiderRow", "Streams"}
	// in StoppedEnd, whose zero position is not compared
	noErrors = append(noErrors, "Ask")
	for place, call := range droppedLast(t, "*.go", "../../*/facts*.go", "../../*/*/facts*.go") {
		if strings.Contains(place, "factshealth.go:") && (call == "SetDeadline" || call == "ReadAll") {
			continue // the status code is the answer, and its error is kept
		}
		assert.Contains(t, noErrors, call, "%s: keep the error, with maybe.Of", place)
	}
	for place, call := range droppedLast(t, "../../*.go", "../../*/*.go", "../../*/*/*.go") {
		assert.NotEqual(t, "Get", call, "%s: without an answer the value is zero, which reads as healthy", place)
	}
}
