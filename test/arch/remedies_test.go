package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// changesFiles matches a command that changes or removes a path which is a value. Run by root, it follows the system
// user's links.
var changesFiles = regexp.MustCompile(`(?:^|[;:,] |\n|\(|\b(?:then|or|with|run) ` +
	`)(chown|chgrp|chmod|setfacl|install|rm|rmdir|mv|cp|ln|mkdir|tee|pg_dropcluster) (?:[-\d][^ ,;]* |[A-Z]+ |root ` +
	`|go-w )*` + hole)

// asRoot lists the files that print such a command for root, and why its path is safe.
var asRoot = map[string]string{
	"internal/commands/setup/data.go: install":       "the missing data directory, without a link on the way",
	"internal/commands/setup/plan/files.go: rm":      "a file in a fixed directory of root's",
	"internal/commands/setup/plan/files.go: mkdir":   "a fixed directory of root's",
	"internal/commands/setup/host/fenceagent.go: ln": "a fixed directory of root's",
	"internal/commands/rejoin/assess/conditions.go: rm": "the last part of the path has a suffix of ours, and rm " +
		"follows no link there",
	"internal/commands/check/postgres.go: rm": "the same",
	"internal/commands/rejoin/view.go: rm":    "the same",
}

// rootCommands returns the programs in the commands of that kind that a file prints without shell.As.
func rootCommands(file *ast.File) (programs []string) {
	ast.Inspect(file, func(node ast.Node) bool {
		text := messageOf(node).text
		if call, is := node.(*ast.CallExpr); is && types.ExprString(call.Fun) == "shell.Line" && len(call.Args) > 1 {
			text = messageOf(&ast.BinaryExpr{X: call.Args[0], Op: token.ADD,
				Y: &ast.BasicLit{Kind: token.STRING, Value: `" "`}}).text + hole
		}
		for _, found := range changesFiles.FindAllStringSubmatch(text, -1) {
			programs = append(programs, found[1])
		}
		return true
	})
	return programs
}

func TestNoRemedyChangesTheInstancesFilesAsRoot(t *testing.T) {
	names, err := sources("../..")
	require.NoError(t, err)
	require.NotEmpty(t, names)
	for _, name := range names {
		if !strings.HasPrefix(name, "internal/") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", name), nil, 0)
		require.NoError(t, err)
		for _, program := range rootCommands(file) {
			if asRoot[name+": "+program] == "" {
				t.Errorf("%s prints %s for root, expected shell.As, or advice without a command", name, program)
			}
		}
	}
}

func TestCommandsForRootAreFound(t *testing.T) {
	for source, found := range map[string]bool{
		`"chown -R " + shell.Word(user) + " " + shell.Word(dir)`: true,
		`shell.Line("install", "-d", dir)`:                       true,
		`fmt.Errorf("%s; run: chmod 0700 %[1]s", dir)`:           true,
		`shell.As(user, "chmod", "0700", dir)`:                   false,
		`"install the package " + name`:                          false,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\nvar _ = "+source, 0)
		require.NoError(t, err)
		assert.Equal(t, found, len(rootCommands(file)) > 0, source)
	}
}
