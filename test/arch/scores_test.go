package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Any mention of a method that writes scores counts: a call, a method value, an entry in an interface.
func TestOnlyPackageScoreWritesScores(t *testing.T) {
	writers := []string{"SetScore", "DeletePermanentScore", "RefreshAttributes"}
	packages := map[string]bool{}
	for _, source := range agentSources(t) {
		dir := path.Dir(source)
		if slices.Contains(clusterPackages, dir) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", source), nil,
			parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if name, ok := node.(*ast.Ident); ok && slices.Contains(writers, name.Name) {
				packages[dir] = true
			}
		}
	}
	assert.Equal(t, map[string]bool{agentRoot + "/score": true}, packages, "expected an event in package score instead")
}
