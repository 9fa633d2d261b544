package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/diagnosis"
)

// assertExplains checks that table has a complete row for each of names, and no other.
func assertExplains(t *testing.T, table []problem, names []string) {
	t.Helper()
	var explained []string
	for _, p := range table {
		explained = append(explained, p.name)
		assert.NotEmpty(t, p.meaning, p.name)
		assert.NotEmpty(t, p.remedy, p.name)
		assert.NotContains(t, p.meaning+p.remedy, "\n", p.name)
	}
	slices.Sort(names)
	assert.Equal(t, slices.Compact(names), explained, "each needs one meaning and one remedy, in this order")
}

func sharedConditions() []diagnosis.Condition { return slices.Concat(diagnosis.Own{}.WithShared()...) }

// Codes are printed by status, and by explain for what keeps a node from being, or staying, the primary.
func TestEveryCodeIsExplained(t *testing.T) {
	names := []string{string(diagnosis.DrawsPrimary)}
	for _, c := range sharedConditions() {
		if c.Shown&diagnosis.InStatus != 0 || c.Blocks&(diagnosis.BlocksPromotion|diagnosis.BlocksFailover) != 0 {
			names = append(names, string(c.Code))
			for _, also := range c.Also {
				names = append(names, string(also.Code))
			}
		}
	}
	assertExplains(t, codes(), names)
}

// The checks that only pgsqlms check has are in no table, so their names are read from the source.
func TestEveryCheckIsExplained(t *testing.T) {
	var names []string
	for _, c := range sharedConditions() {
		if c.Shown&diagnosis.InCheck != 0 {
			names = append(names, c.Check)
		}
	}
	files, err := filepath.Glob("../../internal/commands/check/*.go")
	require.NoError(t, err)
	for _, name := range append(files, "../../internal/commands/shared/diagnosis/clone.go", "../../internal/commands/shared/diagnosis/fencing.go") {
		if !strings.HasSuffix(name, "_test.go") {
			names = append(names, checksIn(t, name)...)
		}
	}
	assertExplains(t, checks, append(names, assess.FilesCheck))
}

// checksIn returns the names of checks that a source file spells out.
func checksIn(t *testing.T, path string) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	require.NoError(t, err)
	for node := range ast.Preorder(file) {
		value := checkNamedBy(node)
		if value == nil {
			continue
		}
		for part := range ast.Preorder(value) {
			if text, ok := part.(*ast.BasicLit); ok && text.Kind == token.STRING {
				name, err := strconv.Unquote(text.Value)
				require.NoError(t, err)
				names = append(names, name)
			}
		}
	}
	return names
}

// checkNamedBy returns the part of a declaration or a call that names checks, or nil.
func checkNamedBy(node ast.Node) ast.Expr {
	switch n := node.(type) {
	case *ast.ValueSpec:
		if name := n.Names[0].Name; len(n.Values) > 0 &&
			(name == "checkOrder" || strings.HasSuffix(strings.ToLower(name), "check")) {
			return n.Values[0]
		}
	case *ast.AssignStmt:
		if types.ExprString(n.Lhs[0]) == "check" {
			return n.Rhs[0]
		}
	case *ast.CompositeLit:
		if strings.TrimPrefix(types.ExprString(n.Type), "diagnosis.") == "Finding" && len(n.Elts) > 0 {
			if first, ok := n.Elts[0].(*ast.KeyValueExpr); ok && types.ExprString(first.Key) == "Check" {
				return first.Value
			}
		}
	case *ast.CallExpr:
		switch types.ExprString(n.Fun) {
		case "j.Fail", "j.Warn", "j.Unknown", "j.unanswered", "j.notAsked", "j.unknownOf":
			return n.Args[1]
		}
	}
	return nil
}
