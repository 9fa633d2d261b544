package conftext

import (
	"slices"
	"strings"
)

// Setting is one line of postgresql.conf.
type Setting struct {
	Name, Value string
	Why         string // becomes the line's comment; may be empty
}

// Line returns the setting as postgresql.conf spells it.
func (s Setting) Line() string {
	line := s.Name + " = '" + strings.NewReplacer(`\`, `\\`, "'", "''", "\n", `\n`).Replace(s.Value) + "'"
	if s.Why != "" {
		line += "  # " + s.Why
	}
	return line
}

// Merge returns lines with these settings in them. Each takes the place of the line that has its name, or is appended.
func Merge(lines []string, settings []Setting) []string {
	lines = slices.Clone(lines)
	for _, s := range settings {
		isIt := func(line string) bool { name, _ := Split(line); return name == s.Name }
		n := slices.IndexFunc(lines, isIt)
		if n < 0 {
			n = len(lines)
		}
		lines = slices.Insert(slices.DeleteFunc(lines, isIt), n, s.Line())
	}
	return lines
}

// ValueIn returns the value that lines of postgresql.conf give to a setting; empty if none.
func ValueIn(lines []string, setting string) (last string) {
	for _, line := range lines {
		if name, value := Split(line); name == setting {
			last = value
		}
	}
	return last
}

// Without returns a text without the lines that set one of the names.
func Without(text string, names ...string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if name, _ := Split(line); !slices.Contains(names, name) {
			b.WriteString(line)
		}
	}
	return b.String()
}

// Sets reports whether a line of a text sets that name.
func Sets(text, name string) bool { return Without(text, strings.ToLower(name)) != text }

// WithLineEnd returns a text to which a line can be added: its last line is ended.
func WithLineEnd(text string) string {
	if text == "" || strings.HasSuffix(text, "\n") {
		return text
	}
	return text + "\n"
}

// Split returns the name, in lower case, and the value of a line; both are empty for a comment. As in guc-file.l, the
// equals sign and the quotation marks are optional.
func Split(line string) (name, value string) {
	name, value = splitExactly(line)
	return strings.ToLower(name), value
}

// Variables returns the lines of a file in this syntax that sets environment variables, whose names keep their case.
func Variables(text string) (all []Setting) {
	for line := range strings.Lines(text) {
		if name, value := splitExactly(line); name != "" {
			all = append(all, Setting{Name: name, Value: value})
		}
	}
	return all
}

func splitExactly(line string) (name, value string) {
	line = strings.TrimSpace(line)
	end := strings.IndexAny(line, " \t='#")
	if end <= 0 {
		return "", ""
	}
	name, rest := line[:end], strings.TrimLeft(line[end:], " \t=")
	if quoted, is := strings.CutPrefix(rest, "'"); is {
		return name, unquote(quoted)
	}
	rest, _, _ = strings.Cut(rest, "#")
	return name, strings.TrimSpace(rest)
}

// unquote returns a string up to its closing quotation mark, with its escapes decoded.
func unquote(text string) string {
	var b strings.Builder
	for text != "" {
		c, length := text[0], 1
		switch {
		case strings.HasPrefix(text, "''"):
			length = 2
		case c == '\'':
			return b.String()
		case c == '\\' && len(text) > 1:
			c, length = unescape(text)
		}
		b.WriteByte(c)
		text = text[length:]
	}
	return b.String()
}

// unescape returns the byte for the escape with which a text begins, and the escape's length. As in guc-file.l, a
// backslash is followed by up to three octal digits, by the letter of a control character, or by a byte that stands for
// itself.
func unescape(text string) (c byte, length int) {
	for length = 1; length < min(len(text), 4) && text[length] >= '0' && text[length] <= '7'; length++ {
		c = c<<3 | (text[length] - '0')
	}
	if length > 1 {
		return c, length
	}
	if n := strings.IndexByte("bfnrt", text[1]); n >= 0 {
		return "\b\f\n\r\t"[n], 2
	}
	return text[1], 2
}

// RejectInstead returns a pg_hba.conf in which each rule that rejects one of the addresses from rejects the host to
// instead.
func RejectInstead(text string, from []string, to string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) >= 5 && strings.HasPrefix(f[0], "host") && slices.Contains(from, f[3]) &&
			f[4] == "reject" {
			f[3] = to
			line = strings.Join(f, "  ") + "\n"
		}
		b.WriteString(line)
	}
	return b.String()
}
