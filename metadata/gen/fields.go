package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/metadata"
)

// viewOf names the type that a command prints as JSON. As a rule that is View, in the package of the command's first
// word.
func viewOf(command string) string {
	switch command {
	case "http":
		return "httpserver.document"
	case "adopt", "init", "join", "leave":
		return "setupcmd.View"
	case "history":
		return "explain.HistoryView"
	case "config hba show":
		return "config.rulesView"
	case "config pool show":
		return "config.poolsView"
	case "config pool set", "config pool unset":
		return "config.poolChange"
	case "config show":
		return "config.showView"
	}
	return strings.Fields(command)[0] + ".View"
}

// parts are in many places, and described once.
var parts = []string{"cli.Remark", "diagnosis.Finding"}

// partName returns what the reference calls one of parts.
func partName(part string) string {
	_, name, _ := strings.Cut(part, ".")
	return strings.ToLower(name)
}

// source is what package journal and the packages of the commands declare, by qualified name. Its comments at
// the fields are the reference's text, so that a field and what is said of it stand in one place.
type source struct {
	types  map[string]ast.Expr
	values map[string][]string // the constants of a type of strings
}

// objects describes the JSON of the commands that print some, from the checkout at root.
func objects(root string, commands []metadata.Command) ([]metadata.Object, error) {
	s, err := readSource(root)
	if err != nil {
		return nil, err
	}
	var all []metadata.Object
	for _, c := range commands {
		if fields := s.fields(viewOf(c.Name), ""); len(fields) > 0 {
			all = append(all, metadata.Object{Name: c.Name, Fields: fields})
		}
		if c.Name == "explain" {
			all = append(all, metadata.Object{Name: "explain --if-lost", Fields: s.fields("explain.lossView", "")})
		}
	}
	for _, p := range parts {
		all = append(all, metadata.Object{Name: "a " + partName(p), Fields: s.fields(p, "")})
	}
	return all, nil
}

func readSource(root string) (source, error) {
	s := source{types: map[string]ast.Expr{}, values: map[string][]string{}}
	var files []string
	for _, dir := range []string{"store/journal", "commands/*", "commands/*/*"} {
		found, err := filepath.Glob(filepath.Join(root, "internal", dir, "*.go"))
		if err != nil {
			return s, err
		}
		files = append(files, found...)
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			return s, err
		}
		for _, d := range file.Decls {
			if d, ok := d.(*ast.GenDecl); ok {
				qualify(d, file.Name.Name)
				s.add(d)
			}
		}
	}
	return s, nil
}

// qualify prefixes the package's name to the identifiers in d that have none, and are not predeclared.
func qualify(d *ast.GenDecl, pkg string) {
	ast.Inspect(d, func(n ast.Node) bool {
		if name, ok := n.(*ast.Ident); ok && types.Universe.Lookup(name.Name) == nil {
			name.Name = pkg + "." + name.Name
		}
		_, qualified := n.(*ast.SelectorExpr)
		return !qualified
	})
}

func (s source) add(d *ast.GenDecl) {
	for _, spec := range d.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.types[spec.Name.Name] = spec.Type
		case *ast.ValueSpec:
			s.addValue(spec)
		}
	}
}

func (s source) addValue(v *ast.ValueSpec) {
	name, ok := v.Type.(*ast.Ident)
	if !ok || len(v.Values) != 1 {
		return
	}
	if l, ok := v.Values[0].(*ast.BasicLit); ok && l.Kind == token.STRING {
		if text, err := strconv.Unquote(l.Value); err == nil && text != "" {
			s.values[name.Name] = append(s.values[name.Name], text)
		}
	}
}

// fields lists the fields of a struct and of what it holds, with prefix before each name.
func (s source) fields(name, prefix string) (all []metadata.Field) {
	of, ok := s.types[name].(*ast.StructType)
	if !ok {
		return nil
	}
	for _, f := range of.Fields.List {
		kind, _, _ := s.bare(f.Type)
		embedded, ok := kind.(*ast.Ident)
		switch {
		case len(f.Names) == 0 && ok: // its fields are the struct's own
			all = append(all, explained(s.fields(embedded.Name, prefix), f.Doc.Text())...)
		case f.Tag != nil:
			all = append(all, s.field(f, prefix)...)
		}
	}
	return all
}

// explained gives the fields of an embedded struct the meanings that they have at this place. In the comment, each
// meaning begins a line with the field's key and a colon.
func explained(fields []metadata.Field, comment string) []metadata.Field {
	var field *metadata.Field
	for line := range strings.Lines(comment) {
		key, meaning, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if n := slices.IndexFunc(fields, func(f metadata.Field) bool { return f.Path == key }); n >= 0 {
			field = &fields[n]
			field.Meaning = meaning
		} else if field != nil {
			field.Meaning += " " + strings.TrimSpace(line)
		}
	}
	return fields
}

// field is the row of a field, and the rows of what it holds.
func (s source) field(f *ast.Field, prefix string) []metadata.Field {
	tag, _ := strconv.Unquote(f.Tag.Value)
	key, options, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
	if key == "" || key == "-" {
		return nil
	}
	kind, list, absent := s.bare(f.Type)
	comment := cmp.Or(f.Comment, f.Doc) // a long one stands above its field
	row := metadata.Field{Path: prefix + key, Meaning: strings.Join(strings.Fields(comment.Text()), " ")}
	if list {
		row.Path += "[]"
	}
	row.Type = s.typeName(kind)
	if !list && (absent || options == "omitempty") {
		row.Type += "?"
	}
	name, ok := kind.(*ast.Ident)
	if !ok {
		return []metadata.Field{row}
	}
	// A comment that quotes values takes the place of the list of all the type's constants.
	if values := s.values[name.Name]; len(values) > 0 && !strings.Contains(row.Meaning, "`") {
		row.Meaning = strings.TrimPrefix(row.Meaning+"; `"+strings.Join(values, "`, `")+"`", "; ")
	}
	if slices.Contains(parts, name.Name) {
		return []metadata.Field{row} // one of parts
	}
	inner := s.fields(name.Name, row.Path+".")
	if len(inner) > 0 && row.Meaning == "" {
		return inner // they say it all
	}
	return append([]metadata.Field{row}, inner...)
}

// bare is the type without the pointer and the list around it.
func (s source) bare(t ast.Expr) (kind ast.Expr, list, absent bool) {
	switch t := t.(type) {
	case *ast.SelectorExpr:
		if name := types.ExprString(t); s.types[name] != nil {
			return s.bare(ast.NewIdent(name))
		}
	case *ast.StarExpr:
		kind, list, _ = s.bare(t.X)
		return kind, list, true
	case *ast.ArrayType:
		kind, _, _ = s.bare(t.Elt)
		return kind, true, false
	case *ast.Ident:
		if under, ok := s.types[t.Name].(*ast.ArrayType); ok {
			return under.Elt, true, false
		}
	}
	return t, false, false
}

// typeName is JSON's name for a type of Go, or the name of one of parts.
func (s source) typeName(kind ast.Expr) string {
	switch t := kind.(type) {
	case *ast.SelectorExpr:
		if t.Sel.Name == "Time" {
			return "time"
		}
		return "number" // a timeline
	case *ast.Ident:
		switch t.Name {
		case "string":
			return "string"
		case "bool":
			return "boolean"
		case "int", "int64", "uint64", "float64":
			return "number"
		case parts[0], parts[1]:
			return partName(t.Name)
		}
		if under, ok := s.types[t.Name]; ok {
			return s.typeName(under)
		}
	}
	return "object"
}
