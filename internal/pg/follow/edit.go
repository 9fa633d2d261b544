package follow

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"pgsqlms/internal/pg/conftext"
)

// edit makes a change in memory.
func (f *files) edit(c Change) error {
	lines := f.linesOf(c.Name)
	switch {
	case c.Kind == conftext.SettingLine:
		return f.editSetting(c, lines)
	case c.To == nil:
		f.remove(lines...)
	case len(lines) > 0 && (!c.Placed || f.isInPlace(c, lines[0])):
		if lines[0].Value != c.To.Value {
			lines[0].Line, lines[0].Value = c.To.Line, c.To.Value
		}
	default:
		f.remove(lines...)
		return f.add(c)
	}
	return nil
}

// editSetting removes only the lines with the old value if the primary has only removed a line. A value that the node
// has beneath those is its own.
func (f *files) editSetting(c Change, lines []*line) error {
	if c.To == nil || c.From != nil && c.From.Beneath == c.To.place() {
		old := deciding(lines)
		for len(lines) > 0 && lines[len(lines)-1].Value == old.Value && !c.isFor(lines[len(lines)-1]) {
			f.remove(lines[len(lines)-1])
			lines = lines[:len(lines)-1]
		}
		if c.To == nil || len(lines) > 0 && lines[len(lines)-1].Value != old.Value {
			return nil
		}
	}
	if err := f.setInFile(c); err != nil {
		return err
	}
	lines = f.linesOf(c.Name)
	for n := len(lines) - 1; n >= 0 && !c.isFor(lines[n]); n-- {
		f.remove(lines[n]) // it would override the new line
	}
	return nil
}

// isFor reports whether a line is in the file that has the new value.
func (c Change) isFor(l *line) bool { return c.To != nil && l.File == c.To.File }

// setInFile replaces the setting's last line in its file, even if that is the agent's, or adds a line.
func (f *files) setInFile(c Change) error {
	for _, l := range slices.Backward(f.lines[f.local(c.Kind, c.To.File)]) {
		if name, _ := conftext.Split(l.Line); name == c.Key {
			l.Line = c.To.Line
			return f.parse()
		}
	}
	return f.add(c)
}

func (f *files) remove(lines ...*line) {
	for _, gone := range lines {
		is := func(l *line) bool { return l == gone }
		f.order, f.lines[gone.path] = slices.DeleteFunc(f.order, is), slices.DeleteFunc(f.lines[gone.path], is)
	}
}

// add adds the line of a new item. A file that this node does not read is included as on the primary.
func (f *files) add(c Change) error {
	path := f.local(c.Kind, c.To.File)
	if slices.Contains(f.loaded.Files, path) && c.Kind != conftext.ListLine {
		return f.insert(c, &line{Item: *c.To, path: path})
	}
	if err := f.open(path); err != nil {
		return err
	}
	if !slices.ContainsFunc(f.lines[path], func(l *line) bool { return l.Line == c.To.Line }) {
		f.lines[path] = append(f.lines[path], &line{Item: *c.To, path: path})
	}
	if err := f.include(c); err != nil {
		return err
	}
	return f.checkPlace(c)
}

// open reads a file, or begins a new one.
func (f *files) open(path string) error {
	_, err := f.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		f.lines[path], err = []*line{}, nil
	}
	return err
}

// include adds the directives that are missing for the file of a change, from the inside out.
func (f *files) include(c Change) error {
	for _, one := range slices.Backward(c.Via) {
		if err := f.parse(); err != nil || slices.Contains(f.loaded.Files, f.local(c.Kind, one.File)) {
			return err
		}
		caller := f.local(c.Kind, one.Caller)
		if err := f.open(caller); err != nil {
			return err
		}
		f.lines[caller] = slices.Insert(f.lines[caller], f.indexFor(c, caller, ""),
			&line{Line: one.Directive, path: caller})
	}
	return f.parse()
}

// insert adds a line to a file that is read.
func (f *files) insert(c Change, l *line) error {
	if f.markIndex(l.path, l.Block.End()) < 0 {
		l.Block = ""
	}
	at := f.indexFor(c, l.path, l.Block)
	f.lines[l.path] = slices.Insert(f.lines[l.path], at, l)

	// Many rules may be added at once, so the files are not parsed again if the next line tells the order.
	if next := at + 1; next < len(f.lines[l.path]) && f.lines[l.path][next].Kind == conftext.RuleLine {
		f.order = slices.Insert(f.order, slices.Index(f.order, f.lines[l.path][next]), l)
	} else if at > 0 && f.lines[l.path][at-1].Kind == conftext.RuleLine {
		f.order = slices.Insert(f.order, slices.Index(f.order, f.lines[l.path][at-1])+1, l)
	} else if err := f.parse(); err != nil {
		return err
	}
	return f.checkPlace(c)
}

// indexFor returns where in a file, and in which of its blocks, the line for a change belongs. A rule goes as far down
// as its neighbors allow, so that the node's own rules keep their effect.
func (f *files) indexFor(c Change, path string, block conftext.Block) int {
	lines, next, previous := f.lines[path], f.rule(c.Above), f.rule(c.Below)
	isBeside := func(l *line) bool { return l != nil && l.Kind == c.Kind && l.path == path && l.Block == block }
	switch {
	case isBeside(next):
		return slices.Index(lines, next)
	case isBeside(previous):
		last := slices.Index(f.order, previous)
		for last+1 < len(f.order) && isBeside(f.order[last+1]) {
			last++
		}
		return slices.Index(lines, f.order[last]) + 1
	case block != "":
		return f.markIndex(path, block.End())
	case next != nil && next.path == path:
		return max(0, f.markIndex(path, next.Block.Begin()))
	}
	return len(lines)
}

func (f *files) markIndex(path, mark string) int {
	return slices.IndexFunc(f.lines[path], func(l *line) bool { return conftext.IsMark(l.Line, mark) })
}

// rule returns the first rule with a key; nil if there is none.
func (f *files) rule(key string) *line {
	if lines := f.linesOf(Name{conftext.RuleLine, key}); key != "" && len(lines) > 0 {
		return lines[0]
	}
	return nil
}

// isInPlace reports whether a rule is between those of its neighbors that this node has.
func (f *files) isInPlace(c Change, l *line) bool {
	at, next, previous := slices.Index(f.order, l), f.rule(c.Above), f.rule(c.Below)
	return (next == nil || at < slices.Index(f.order, next)) &&
		(previous == nil || at > slices.Index(f.order, previous))
}

// checkPlace refuses a rule that could not be put above the one that it precedes on the primary. The first rule that
// matches decides, so it might admit or reject other clients.
func (f *files) checkPlace(c Change) error {
	if !c.Placed {
		return nil
	}
	next := f.rule(c.Above)
	isUnknown := c.Above != "" && next == nil && f.rule(c.Below) == nil
	if isUnknown || next != nil && slices.Index(f.order, next) < slices.Index(f.order, f.rule(c.Key)) {
		return fmt.Errorf("it is not known where %s belongs, since the rules around it differ from the primary's",
			c.describe())
	}
	return nil
}
