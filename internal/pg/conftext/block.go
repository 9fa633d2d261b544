// Package conftext reads and changes the text of PostgreSQL's configuration files, and keeps every line that it is not
// asked to change. It does no I/O of its own.
package conftext

import (
	"fmt"
	"slices"
	"strings"
)

// Block is a run of lines between two comments that mark it.
type Block string

// The blocks that init and join write.
const (
	Cluster Block = "pgsqlms"         // what the cluster needs
	Clients Block = "pgsqlms clients" // in pg_hba.conf, the rules of --clients
)

// Place is where a block is put in a file.
type Place int

// PostgreSQL takes the first matching line of pg_hba.conf and .pgpass, and the last line of postgresql.conf for a
// setting.
const (
	Top Place = iota
	Bottom
)

// Begin returns the block's first mark.
func (b Block) Begin() string { return "# BEGIN " + string(b) }

// End returns its last mark.
func (b Block) End() string { return "# END " + string(b) }

// IsMark reports whether a line is that mark.
func IsMark(line, mark string) bool { return strings.TrimSpace(line) == mark }

// BlockAfter returns the block that holds what follows a line, given the one that holds the line; empty for none.
func BlockAfter(line string, before Block) Block {
	for _, b := range []Block{Cluster, Clients, Managed} {
		if IsMark(line, b.Begin()) {
			return b
		}
	}
	if IsMark(line, before.End()) {
		return ""
	}
	return before
}

// Text returns the block with these lines in it.
func (b Block) Text(lines []string) string {
	return strings.Join(slices.Concat([]string{b.Begin()}, lines, []string{b.End()}), "\n") + "\n"
}

// Found is a file's text, split at a block.
type Found struct {
	Exists bool
	Lines  []string // between the marks

	block         Block
	before, after string
}

// Find splits a text at the block. Marks that do not form one pair are an error, because it is then unknown which lines
// are the administrator's.
func (b Block) Find(text string) (Found, error) {
	lines := slices.Collect(strings.Lines(text))
	var begins, ends []int
	for n, line := range lines {
		switch strings.TrimSpace(line) {
		case b.Begin():
			begins = append(begins, n)
		case b.End():
			ends = append(ends, n)
		}
	}
	if len(begins)+len(ends) == 0 {
		return Found{block: b, before: text}, nil
	}
	if len(begins) != 1 || len(ends) != 1 || ends[0] < begins[0] {
		return Found{}, fmt.Errorf("found %d of the line %q and %d of %q, expected one of each, in that order",
			len(begins), b.Begin(), len(ends), b.End())
	}
	f := Found{
		Exists: true, block: b, before: strings.Join(lines[:begins[0]], ""), after: strings.Join(lines[ends[0]+1:], ""),
	}
	for _, line := range lines[begins[0]+1 : ends[0]] {
		f.Lines = append(f.Lines, strings.TrimRight(line, "\r\n"))
	}
	return f, nil
}

// Replace returns the text with other lines in the block, which stays where it is. A missing block is added at place.
func (f Found) Replace(lines []string, place Place) string {
	if !f.Exists {
		return f.Move(lines, place)
	}
	return f.before + f.block.Text(lines) + f.after
}

// Move returns the text with these lines in the block, and the block at place.
func (f Found) Move(lines []string, place Place) string {
	rest := f.before + f.after
	if place == Top {
		return f.block.Text(lines) + rest
	}
	return WithLineEnd(rest) + f.block.Text(lines)
}

// Unmarked returns a text without the marks of any block, whose lines become ordinary ones.
func Unmarked(text string) string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool {
		line = strings.TrimSpace(line) + " " // the name of every block begins with the word of Cluster
		return strings.HasPrefix(line, Cluster.Begin()+" ") || strings.HasPrefix(line, Cluster.End()+" ")
	}), "")
}

// Around returns the text before and after the block. A text without the block is all before it.
func (f Found) Around() (before, after string) { return f.before, f.after }

// WithoutRules returns the same pg_hba.conf without some of the rules around the block.
func (f Found) WithoutRules(goes func(Rule) bool) Found {
	f.before, f.after = WithoutRules(f.before, goes), WithoutRules(f.after, goes)
	return f
}

// MoveOnly returns the text with the block at its end, and settings in it. If a line after the block can override one
// in it, the block's other lines stay where they are, without the marks.
func (f Found) MoveOnly(settings []Setting) string {
	if !slices.ContainsFunc(strings.Split(f.after, "\n"), func(line string) bool {
		name, _ := Split(line)
		return name != ""
	}) {
		return f.Move(Merge(f.Lines, settings), Bottom)
	}
	var names []string
	for _, s := range settings {
		names = append(names, s.Name)
	}
	f.before += Without(WithLineEnd(strings.Join(f.Lines, "\n")), names...)
	return f.Move(Merge(nil, settings), Bottom)
}
