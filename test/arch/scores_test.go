package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Any mention of a method that writes scores counts: a call, a method value, an entry in an interface.
func TestOnlyPackageScoreWritesScores(t *testing.T) {
	writers := []string{"SetScore", "DeletePermanentScore", "RefreshAttributes"}
	imports, err := scan("../..")
	require.NoError(t, err)
	seen, packages := map[string]bool{}, map[string]bool{}
	for _, i := range imports {
		// Package system declares the interface, and agenttest fakes it.
		if seen[i.file] || !within(i.from, agentRoot) || i.from == agentRoot+"/system" || i.from == agentTest {
			continue
		}
		seen[i.file] = true
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", i.file), nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if name, ok := node.(*ast.Ident); ok && slices.Contains(writers, name.Name) {
				packages[i.from] = true
			}
		}
	}
	assert.Equal(t, map[string]bool{agentRoot + "/score": true}, packages, "expected an event in package score instead")
}
