package conftext

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// Files are the files of one node, by absolute path.
type Files interface {
	// Read returns a file's text. The error for a missing file is fs.ErrNotExist.
	Read(path string) (string, error)

	// List returns the names in a directory, without those of directories.
	List(dir string) ([]string, error)
}

// Roots are the paths of the files that a server opens first. An empty one is not read.
type Roots struct {
	Config, AutoConfig, HBA, Ident string

	Major int // the server's version; zero for the newest
}

// continuationMajor is the first version in which a backslash continues a line of pg_hba.conf, even a comment.
const continuationMajor = 14

// Configuration is what a server reads from its files. Values and rules may hold secrets.
type Configuration struct {
	Settings    map[string]Assignment // by name in lower case
	Rules, Maps []Entry               // of pg_hba.conf and pg_ident.conf, in their order

	Files, Directories []string // all that were read

	Lines      []Line               // all but comments, directives and each TLSRule, in their order
	Inclusions map[string]Inclusion // by the file that a directive has included
}

// Kind is what a line holds.
type Kind string

// The kinds.
const (
	SettingLine Kind = "setting"
	RuleLine    Kind = "rule"
	MapLine     Kind = "map"  // of pg_ident.conf
	ListLine    Kind = "list" // of an @file
)

// Line is a line as it was typed, with those that continue it.
type Line struct {
	Kind   Kind
	File   string
	Number int
	Text   string
	Words  string // with single blanks, and without a comment; empty for a setting
}

// Inclusion is a directive, and one of the files that it includes. Nodes exchange its JSON.
type Inclusion struct {
	Caller    string `json:"caller"`
	Directive string `json:"directive"` // the whole line
	File      string `json:"file"`
}

// Assignment is the line that decides a setting.
type Assignment struct{ Value, File string }

// Entry is a line of pg_hba.conf or pg_ident.conf. Its text has single blanks, no comment, and the names from each
// @file.
type Entry struct {
	Rule
	File   string
	Number int // of its first line
}

// Place returns where the line is, as in /etc/pg_hba.conf:7.
func (e Entry) Place() string { return fmt.Sprintf("%s:%d", e.File, e.Number) }

// The directives of postgresql.conf, and since PostgreSQL 16 of pg_hba.conf and pg_ident.conf.
const (
	include         = "include"
	includeIfExists = "include_if_exists"
	includeDir      = "include_dir"
)

// IsDirective reports whether a line that begins with this word includes other files.
func IsDirective(word string) bool {
	return word == include || word == includeIfExists || word == includeDir
}

// maxDepth is CONF_FILE_MAX_DEPTH in conffiles.h.
const maxDepth = 10

// Load reads a configuration with all that it includes, as guc-file.l, hba.c and conffiles.c do. It does not check the
// syntax. It leaves out each TLSRule and LockOut, which are the agent's, and decide no login that the nodes make.
func Load(files Files, roots Roots) (Configuration, error) {
	l := loader{
		from: files, continues: roots.Major == 0 || roots.Major >= continuationMajor,
		Settings: map[string]Assignment{}, Inclusions: map[string]Inclusion{},
	}
	l.file(roots.Config, true, l.settings)
	l.file(roots.AutoConfig, false, l.settings)
	l.file(roots.HBA, true, l.entriesTo(RuleLine, &l.Rules))
	l.file(roots.Ident, false, l.entriesTo(MapLine, &l.Maps))
	return l.Configuration, l.err
}

// loader holds what has been read so far. It reads nothing after its first error.
type loader struct {
	Configuration
	from      Files
	continues bool // see continuationMajor
	depth     int
	err       error
}

type parser func(path, text string)

func (l *loader) file(path string, required bool, parse parser) {
	if path == "" || l.err != nil {
		return
	}
	path = filepath.Clean(path)
	text, err := l.from.Read(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !required:
	case errors.Is(err, fs.ErrNotExist):
		l.err = fmt.Errorf("the file %q is missing", path)
	case err != nil:
		l.err = err
	case l.depth > maxDepth:
		l.err = fmt.Errorf("the file %q is included through more than %d others", path, maxDepth)
	default:
		l.Files = append(l.Files, path)
		l.depth++
		parse(path, text)
		l.depth--
	}
}

// follow reads what a directive in the file caller names.
func (l *loader) follow(directive, path, caller string, parse parser) {
	if path = filepath.Clean(path); !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(caller), path)
	}
	if directive != includeDir || l.err != nil {
		l.file(path, directive == include, parse)
		return
	}
	var names []string
	names, l.err = l.from.List(path)
	l.Directories = append(l.Directories, path)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.HasSuffix(name, ".conf") && name[0] != '.' {
			l.file(filepath.Join(path, name), true, parse)
		}
	}
}

// included returns a parser that also notes the directive by which its file is read.
func (l *loader) included(caller, directive string, parse parser) parser {
	return func(path, text string) {
		if _, known := l.Inclusions[path]; !known {
			l.Inclusions[path] = Inclusion{Caller: caller, Directive: directive, File: path}
		}
		parse(path, text)
	}
}

func (l *loader) settings(path, text string) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSuffix(line, "\n")
		if name, value := Split(line); IsDirective(name) {
			l.follow(name, value, path, l.included(path, line, l.settings))
		} else if name != "" {
			l.Settings[name] = Assignment{Value: value, File: path}
			l.Lines = append(l.Lines, Line{Kind: SettingLine, File: path, Number: number, Text: line})
		}
	}
}

// entriesTo returns the parser that appends the lines of a pg_hba.conf, a pg_ident.conf or an @file to a list.
func (l *loader) entriesTo(kind Kind, list *[]Entry) parser {
	return func(path, text string) {
		number := 1
		for _, r := range splitRules(text, l.continues) {
			words := fields(joinLines(r.Text))
			f := l.expand(words, path)
			_, isAgents := r.asTLSRule()
			switch {
			case len(f) == 2 && IsDirective(dequote(f[0])):
				l.follow(dequote(f[0]), dequote(f[1]), path, l.included(path, r.Text, l.entriesTo(kind, list)))
			case len(f) > 0 && !isAgents && !r.IsLockOut():
				*list = append(*list, Entry{Rule: parseRule(strings.Join(f, " ")), File: path, Number: number})
				l.Lines = append(l.Lines, Line{kind, path, number, r.Text, strings.Join(words, " ")})
			}
			number += 1 + strings.Count(r.Text, "\n")
		}
	}
}

// expand returns the fields of a line in the file caller, with the names from each @file in its place.
func (l *loader) expand(line []string, caller string) (expanded []string) {
	for _, field := range line {
		var names []string
		for _, token := range tokens(field) {
			if len(token) < 2 || token[0] != '@' {
				names = append(names, token)
				continue
			}
			var listed []Entry
			l.follow(include, dequote(token[1:]), caller, l.entriesTo(ListLine, &listed))
			for _, e := range listed {
				names = append(names, fields(e.Text)...)
			}
		}
		if len(names) > 0 {
			expanded = append(expanded, strings.Join(names, ","))
		}
	}
	return expanded
}
