package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPrintedCommandsQuoteTheirValues(t *testing.T) {
	var names []string
	for _, files := range []string{"*/*.go", "*/*/*.go", "*/*/*/*.go"} {
		found, err := filepath.Glob("../../internal/" + files)
		require.NoError(t, err)
		require.NotEmpty(t, found)
		names = append(names, found...)
	}
	names = append(names, "../../metadata/parameters.go", "../../metadata/actions.go")
	places, all, own := token.NewFileSet(), map[string]bool{}, map[string]map[string]bool{}
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(places, name, nil, 0)
		require.NoError(t, err)
		if own[file.Name.Name] == nil {
			own[file.Name.Name] = map[string]bool{}
		}
		constantsOf(file, own[file.Name.Name], all)
		files = append(files, file)
	}
	for _, file := range files {
		constants := own[file.Name.Name]
		maps.Copy(constants, all)
		told := map[ast.Expr]bool{}
		for _, value := range unquoted(file, constants) {
			if !told[value] {
				t.Errorf("%s: %s stands in a command without quotes, expected shell.Word or shell.Line",
					places.Position(value.Pos()), types.ExprString(value))
			}
			told[value] = true
		}
	}
}

func TestUnquotedValuesAreFound(t *testing.T) {
	for source, want := range map[string]string{
		`"rm -r " + path`: "path",
		`"rm -r " + shell.Word(path) + ", on " + node`:                       "",
		`"look; then crm_resource -p " + fixed + " -r " + r.ID`:              "r.ID",
		`fmt.Errorf("%s: mode %o; to do: chmod %o %[1]s", path, mode, mode)`: "path",
		`fmt.Errorf("systemctl show %s ended with %d", unit, code)`:          "",
		`"the crm " + name`: "",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\nvar _ = "+source, 0)
		require.NoError(t, err)
		got := ""
		for _, value := range unquoted(file, map[string]bool{"fixed": true}) {
			got = types.ExprString(value)
		}
		assert.Equal(t, want, got, source)
	}
}
