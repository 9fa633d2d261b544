package follow

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/pattern"
)

// line is a line of a file, with those that continue it. Its Kind is empty unless it is an item.
type line struct {
	Item
	path string
}

// files are a node's configuration files, with the edits that were made in memory.
type files struct {
	disk  conftext.Files
	roots conftext.Roots
	node  string

	onDisk map[string]string  // the texts as they were read, by path
	lines  map[string][]*line // of each file that was read or created
	order  []*line            // the items, in the order in which PostgreSQL reads them
	loaded conftext.Configuration
	agents settings.AgentsLines // of postgresql.auto.conf
}

func readFiles(disk conftext.Files, roots conftext.Roots, node string) (*files, error) {
	f := &files{disk: disk, roots: roots, node: node, onDisk: map[string]string{}, lines: map[string][]*line{}}
	return f, f.parse()
}

// Read implements conftext.Files.
func (f *files) Read(path string) (string, error) {
	if _, known := f.lines[path]; !known {
		text, err := f.disk.Read(path)
		if err != nil {
			return "", err
		}
		f.onDisk[path], f.lines[path] = text, splitLines(path, text)
	}
	return joinLines(f.lines[path]), nil
}

// List implements conftext.Files.
func (f *files) List(dir string) ([]string, error) {
	names, err := f.disk.List(dir)
	for path := range f.lines {
		if filepath.Dir(path) == dir && !slices.Contains(names, filepath.Base(path)) {
			names = append(names, filepath.Base(path))
		}
	}
	if len(names) > 0 && errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return names, err
}

func splitLines(path, text string) []*line {
	lines := []*line{}
	for one := range strings.Lines(text) {
		lines = append(lines, &line{Line: strings.TrimSuffix(one, "\n"), path: path})
	}
	return lines
}

func joinLines(lines []*line) string {
	var text strings.Builder
	for _, l := range lines {
		text.WriteString(l.Line + "\n")
	}
	return text.String()
}

// edited returns the paths of the files that differ from those on disk.
func (f *files) edited() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.lines)), func(path string) bool {
		before, exists := f.onDisk[path]
		return exists && joinLines(f.lines[path]) == conftext.WithLineEnd(before)
	})
}

// parse finds the items. It must follow each edit that may change which files are read, or their order.
func (f *files) parse() (err error) {
	if f.loaded, err = conftext.Load(f, f.roots); err != nil {
		return err
	}
	f.agents = settings.AgentsLinesIn(joinLines(f.lines[f.roots.AutoConfig]))
	typed := map[string]map[int]conftext.Line{}
	for _, t := range f.loaded.Lines {
		if typed[t.File] == nil {
			typed[t.File] = map[int]conftext.Line{}
		}
		typed[t.File][t.Number] = t
	}
	found := map[string]map[int]*line{}
	for path := range f.lines {
		found[path] = f.parseFile(path, typed[path])
	}
	f.order = nil
	for _, t := range f.loaded.Lines {
		if l := found[t.File][t.Number]; l != nil {
			f.order = append(f.order, l)
			delete(found[t.File], t.Number) // a file may be included twice
		}
	}
	return nil
}

// parseFile renews the lines of a file, and returns its items by their numbers.
func (f *files) parseFile(path string, typed map[int]conftext.Line) map[int]*line {
	text := joinLines(f.lines[path])
	physical, items, isStray := splitLines(path, text), map[int]*line{}, conftext.ManagedStrays(text)
	f.lines[path] = []*line{}
	var block conftext.Block
	for n := 0; n < len(physical); n++ {
		l := physical[n]
		block = conftext.BlockAfter(l.Line, block)
		if t, isTyped := typed[n+1]; isTyped {
			l.Item = f.itemOf(t, block, isStray)
			if l.Kind != "" {
				items[n+1] = l
			}
			n += strings.Count(t.Text, "\n")
		}
		f.lines[path] = append(f.lines[path], l)
	}
	return items
}

var ownMark = pattern.New(`(?i)#.*pgsqlms: *own\b`)

// managedPrefix begins the key of a rule of the parameter settings. Such a rule only marks the place of others.
const managedPrefix = "config\x00"

// itemOf returns an item without a kind for a line that is none.
func (f *files) itemOf(t conftext.Line, block conftext.Block, isStray func(rule string) bool) Item {
	i := Item{Kind: t.Kind, Line: t.Text, File: f.portable(t.Kind, t.File), Own: ownMark.MatchString(t.Text)}
	switch t.Kind {
	case conftext.SettingLine:
		i.Key, i.Value = conftext.Split(t.Text)
		if !settings.IsFollowed(i.Key) || t.File == f.roots.AutoConfig && f.agents.Has(i.Key) {
			return Item{Line: t.Text}
		}
	case conftext.RuleLine:
		i.Block = block
		meaning := conftext.MeaningOf(t.Text)
		i.Key, i.Value = meaning.Connections, meaning.Method+"\x00"+meaning.Options
		if meaning.Method == "" { // PostgreSQL will not accept it
			i.Key = t.Words
		}
		i.Own = i.Own || settings.RejectsItself(t.Text, f.node)
		if block == conftext.Managed || isStray(t.Text) {
			i.Key, i.Own = managedPrefix+i.Key, true
		}
	case conftext.MapLine:
		i.Key = t.Words
	case conftext.ListLine:
		i.Key = i.File + "\x00" + t.Words
	}
	return i
}

// autoConfName stands for postgresql.auto.conf, which may be in another directory than postgresql.conf.
const autoConfName = "ALTER SYSTEM"

func (f *files) rootOf(kind conftext.Kind) string {
	switch kind {
	case conftext.SettingLine:
		return f.roots.Config
	case conftext.MapLine:
		return f.roots.Ident
	}
	return f.roots.HBA
}

// portable returns the name of a file for all nodes, whose directories may differ. It is empty for the main file of a
// kind, and relative for a file below that one's directory.
func (f *files) portable(kind conftext.Kind, path string) string {
	relative, isBelow := strings.CutPrefix(path, filepath.Dir(f.rootOf(kind))+"/")
	switch {
	case path == f.rootOf(kind):
		return ""
	case path == f.roots.AutoConfig:
		return autoConfName
	case isBelow:
		return relative
	}
	return path
}

// local is the reverse of portable.
func (f *files) local(kind conftext.Kind, name string) string {
	switch {
	case name == "":
		return f.rootOf(kind)
	case name == autoConfName:
		return f.roots.AutoConfig
	case filepath.IsAbs(name):
		return name
	}
	return filepath.Join(filepath.Dir(f.rootOf(kind)), name)
}

// linesOf returns the lines of an item, in the order in which PostgreSQL reads them.
func (f *files) linesOf(name Name) (found []*line) {
	for _, l := range f.order {
		if l.Name == name {
			found = append(found, l)
		}
	}
	return found
}

// deciding returns the item that lines with one name make up; nil without a line. Of a setting the last line counts,
// and otherwise the first.
func deciding(lines []*line) *Item {
	if len(lines) == 0 {
		return nil
	}
	i := lines[0].Item
	if last := len(lines) - 1; i.Kind == conftext.SettingLine && last > 0 {
		i = lines[last].Item
		i.Beneath = lines[last-1].place()
	}
	i.Own = slices.ContainsFunc(lines, func(l *line) bool { return l.Own })
	return &i
}

// items returns those of a part, in their order.
func (f *files) items(of part) (items []Item) {
	byName := map[Name][]*line{}
	for _, l := range f.order {
		byName[l.Name] = append(byName[l.Name], l)
	}
	for _, l := range f.order {
		if partOf(l.Kind) == of && byName[l.Name][0] == l {
			items = append(items, *deciding(byName[l.Name]))
		}
	}
	return items
}

// part is a set of files that come into force together, and are tried together.
type part string

const (
	settingsPart part = "settings"
	accessPart   part = "access" // pg_hba.conf and pg_ident.conf
)

func partOf(kind conftext.Kind) part {
	if kind == conftext.SettingLine {
		return settingsPart
	}
	return accessPart
}
