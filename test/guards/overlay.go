package guards

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The package that says which guard is off exists only in the overlay. A process whose environment was cleared
// learns it from the linker, or from the name of its binary.
const (
	offVariable   = "PGSQLMS_GUARD_OFF"
	offSuffix     = ".test.without-"
	switchFile    = "internal/guardoff/guardoff.go"
	switchPackage = "pgsqlms/internal/guardoff"
	switchSource  = `package guardoff

import ("cmp"; "os"; "strings")

var linked string

var binary, _ = os.Executable()

var _, named, _ = strings.Cut(binary, "` + offSuffix + `")

var Name = cmp.Or(linked, named, os.Getenv("` + offVariable + `"))
`
)

// linkedOff is the word of GOFLAGS for a program in which the guard is always off. -w shortens the linking.
func linkedOff(guard string) string {
	return "'-ldflags=-w -X=" + switchPackage + ".linked=" + guard + "'"
}

// writeOverlay writes into dir what "go build -overlay" needs to make the guards switchable, and returns that flag.
func writeOverlay(root, dir string, guards []Guard) (string, error) {
	sources, err := switchableSources(root, guards)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for file, text := range sources {
		copied := filepath.Join(dir, strconv.Itoa(len(replace))+".go")
		replace[filepath.Join(root, file)] = copied
		if err := os.WriteFile(copied, []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return "-overlay=" + file, os.WriteFile(file, text, 0o644)
}

// switchableSources returns the new text of each file that the guards edit.
func switchableSources(root string, guards []Guard) (map[string]string, error) {
	files := map[string]*source{}
	var failures []error
	for _, g := range guards {
		for _, e := range g.Edits {
			var err error
			if files[e.File] == nil {
				files[e.File], err = readSource(filepath.Join(root, e.File))
			}
			if err == nil {
				err = files[e.File].edit(g.Name, e)
			}
			if err != nil {
				failures = append(failures, fmt.Errorf("guard %s: %s: %w", g.Name, e.File, err))
			}
		}
	}
	if len(failures) > 0 {
		return nil, errors.Join(failures...)
	}
	texts := map[string]string{switchFile: switchSource}
	for file, s := range files {
		texts[file] = s.switchable()
	}
	return texts, nil
}

// source is a Go file, and the variants of its functions.
type source struct {
	text      string
	positions *token.FileSet
	syntax    *ast.File
	variants  []variant
}

// variant is the body that a function has without a guard.
type variant struct {
	function    *ast.FuncDecl
	guard, body string
}

func readSource(file string) (*source, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	s := &source{text: string(text), positions: token.NewFileSet()}
	if s.syntax, err = parser.ParseFile(s.positions, file, text, parser.SkipObjectResolution); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *source) between(from, to token.Pos) string {
	return s.text[s.positions.Position(from).Offset:s.positions.Position(to).Offset]
}

// function finds "name", or "Type.name".
func (s *source) function(name string) (*ast.FuncDecl, error) {
	var found []*ast.FuncDecl
	for _, declaration := range s.syntax.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		receiver := ""
		if f.Recv != nil {
			receiver = strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")
		}
		if name == f.Name.Name || name == receiver+"."+f.Name.Name {
			found = append(found, f)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%d functions are named %s", len(found), name)
	}
	return found[0], nil
}

func (s *source) edit(guard string, e Edit) error {
	f, err := s.function(e.Function)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(s.variants, func(v variant) bool { return v.function == f && v.guard == guard })
	if i < 0 {
		i = len(s.variants)
		s.variants = append(s.variants, variant{f, guard, s.between(f.Body.Pos(), f.Body.End())})
	}
	v := &s.variants[i]
	old := regexp.MustCompile(strings.Join(strings.Fields(regexp.QuoteMeta(e.Old)), `\s+`))
	if count := len(old.FindAllString(v.body, -1)); count != 1 {
		return fmt.Errorf("%s contains %q %d times, not once", e.Function, e.Old, count)
	}
	v.body = old.ReplaceAllLiteralString(v.body, e.New)
	return nil
}

// switchable puts each variant at the start of its function. A function literal keeps named results and labels apart
// from those of the original. The line directives make the compiler name the guard whose edit is wrong.
func (s *source) switchable() string {
	slices.SortStableFunc(s.variants, func(a, b variant) int { return int(a.function.Pos() - b.function.Pos()) })
	var out strings.Builder
	done := s.syntax.Name.End()
	fmt.Fprintf(&out, "%s; import %q", s.between(s.syntax.FileStart, done), switchPackage)
	for _, v := range s.variants {
		call := "func() " + v.body + "(); return"
		if results := v.function.Type.Results; results != nil {
			call = "return func() " + s.between(results.Pos(), results.End()) + " " + v.body + "()"
		}
		start := v.function.Body.Lbrace + 1
		at := s.positions.Position(start)
		fmt.Fprintf(&out, "%s/*line without-%s:%d*/ if guardoff.Name == %q { %s }; /*line %s:%d*/",
			s.between(done, start), v.guard, at.Line, v.guard, call, filepath.Base(at.Filename), at.Line)
		done = start
	}
	return out.String() + s.between(done, s.syntax.FileEnd)
}
