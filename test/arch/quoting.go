package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
)

// A command that is printed for a person is copied into a shell, so each value in it has to pass package shell.

// hole stands for a value in the text of a message.
const hole = "\x00"

var (
	// printedCommand is a program's name and its arguments, up to where the sentence goes on.
	printedCommand = regexp.MustCompile(`(?:^|[;:,] |\(|\b(?:then|or|with|run) )` +
		`(?:rm|rmdir|mv|cp|ln|ls|du|df|mkdir|chown|chmod|mount|umount|namei|install -d|pg_[a-z]+cluster|pg_ctl|` +
		`su|sudo|runuser|ssh|psql|crm|pcs|crm_resource|crm_attribute|cibadmin|attrd_updater|stonith_admin|` +
		`systemctl|journalctl|kill|tail|grep|findmnt|pgsqlms (?:explain|restart|switchover|config|site|rejoin)) ` +
		`(?:[^,;:]|[,;:][^ ]|(?:inf|Mandatory): )*`)

	// ofARun begins what is said about a program that the agent has run itself.
	ofARun = regexp.MustCompile(` (?:ended|has printed) `)

	verb = regexp.MustCompile(`%(?:\[(\d)\])?[-+# 0-9.]*([a-zA-Z%])`)
)

// message is a text as the source builds it.
type message struct {
	text   string
	values []ast.Expr // one for each hole; nil for a number
}

// unquoted are the values in a file's printed commands that are neither constants nor quoted.
func unquoted(file *ast.File, constants map[string]bool) (found []ast.Expr) {
	ast.Inspect(file, func(node ast.Node) bool {
		if group, is := node.(*ast.GenDecl); is && group.Tok == token.CONST {
			return false
		}
		m := messageOf(node)
		for _, at := range printedCommand.FindAllStringIndex(m.text, -1) {
			command := m.text[at[0]:at[1]]
			if ofARun.MatchString(command) {
				continue
			}
			first := strings.Count(m.text[:at[0]], hole)
			for _, value := range m.values[first : first+strings.Count(command, hole)] {
				if !isSafe(value, constants) && (len(found) == 0 || found[len(found)-1] != value) {
					found = append(found, value)
				}
			}
		}
		return true
	})
	return found
}

// messageOf reads a sum of strings, or a call with a format.
func messageOf(node ast.Node) (m message) {
	switch n := node.(type) {
	case *ast.BinaryExpr:
		m.add(n)
	case *ast.CallExpr:
		for i, arg := range n.Args {
			var format message
			if format.add(arg); len(format.values) == 0 && verb.MatchString(format.text) {
				return formatted(format.text, n.Args[i+1:])
			}
		}
	}
	return m
}

func (m *message) add(e ast.Expr) {
	if sum, is := e.(*ast.BinaryExpr); is && sum.Op == token.ADD {
		m.add(sum.X)
		m.add(sum.Y)
		return
	}
	if literal, is := e.(*ast.BasicLit); is && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value)
		m.text += strings.ReplaceAll(text, hole, "")
		return
	}
	m.text, m.values = m.text+hole, append(m.values, e)
}

func formatted(format string, args []ast.Expr) (m message) {
	next := 0
	m.text = verb.ReplaceAllStringFunc(format, func(one string) string {
		parts := verb.FindStringSubmatch(one)
		if index, err := strconv.Atoi(parts[1]); err == nil {
			next = index - 1
		}
		if parts[2] == "%" || next >= len(args) {
			return one
		}
		value := args[next]
		if next++; strings.Contains("do", parts[2]) {
			value = nil
		}
		m.values = append(m.values, value)
		return hole
	})
	return m
}

func isSafe(value ast.Expr, constants map[string]bool) bool {
	switch v := value.(type) {
	case nil, *ast.BasicLit:
		return true
	case *ast.Ident:
		return constants[v.Name]
	case *ast.SelectorExpr:
		of, is := v.X.(*ast.Ident)
		return is && constants[of.Name+"."+v.Sel.Name]
	case *ast.CallExpr:
		called, is := v.Fun.(*ast.SelectorExpr)
		if !is {
			return false
		}
		of, is := called.X.(*ast.Ident)
		return is && (of.Name == "shell" && called.Sel.Name != "Exact" || of.Name == "strconv")
	}
	return false
}

// constantsOf adds the names of a file's constants, as its own package and as others write them.
func constantsOf(file *ast.File, own, all map[string]bool) {
	for _, decl := range file.Decls {
		group, is := decl.(*ast.GenDecl)
		if !is {
			continue
		}
		for _, spec := range group.Specs {
			value, is := spec.(*ast.ValueSpec)
			if !is || group.Tok != token.CONST && !namesParameter(value) {
				continue
			}
			for _, name := range value.Names {
				own[name.Name], all[file.Name.Name+"."+name.Name] = true, true
			}
		}
	}
}

// namesParameter reports whether a variable holds the name of a row in the table of parameters, which is a literal.
func namesParameter(value *ast.ValueSpec) bool {
	if len(value.Values) != 1 {
		return false
	}
	call, is := value.Values[0].(*ast.CallExpr)
	return is && types.ExprString(call.Fun) == "addParameter"
}
