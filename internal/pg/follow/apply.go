package follow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/runner"
)

// describe names the item of a change, without a value or an option.
func (c Change) describe() string {
	i := c.To
	if i == nil {
		i = c.From
	}
	switch c.Kind {
	case conftext.SettingLine:
		return "the setting " + c.Key
	case conftext.RuleLine:
		brief := conftext.Rules(i.Line + "\n")[0].Brief()
		if conftext.MeaningOf(i.Line).Method == "" || strings.Contains(brief, "=") { // a word may be a password
			return "a line of pg_hba.conf"
		}
		return fmt.Sprintf("the rule %q", brief)
	case conftext.MapLine:
		return "a line of pg_ident.conf"
	}
	return "a line of " + i.File
}

// pass is one walk through the open changes of a part.
type pass struct {
	*files
	closed   []ID
	followed []string // what was edited
	problems []Problem
}

// walk edits the files in memory. It leaves out the named settings.
func (p *pass) walk(log Log, open map[ID]bool, of part, without settings.List) error {
	chains := map[Name][]Change{}
	for _, c := range log.Changes {
		chains[c.Name] = append(chains[c.Name], c)
	}
	conflicts := map[Name]string{}
	for _, c := range log.Changes {
		if !open[c.ID] || partOf(c.Kind) != of || without[c.Key] != "" || p.mustWait(c) {
			continue
		}
		isReplaced := slices.ContainsFunc(chains[c.Name], func(later Change) bool {
			return later.ID.compare(c.ID) > 0 && !open[later.ID]
		})
		if !isReplaced {
			fits, err := p.follow(c, chains[c.Name])
			if err != nil {
				return err
			}
			if !fits {
				conflicts[c.Name] = c.describe()
				continue
			}
		}
		delete(conflicts, c.Name)
		for _, earlier := range chains[c.Name] {
			if earlier.ID.compare(c.ID) <= 0 {
				p.closed = append(p.closed, earlier.ID)
			}
		}
	}
	for _, what := range slices.Sorted(maps.Values(conflicts)) {
		p.problems = append(p.problems, Problem{Cause: Conflict, What: what})
	}
	return nil
}

// mustWait reports whether the agent needs the setting's line in postgresql.auto.conf for now.
func (p *pass) mustWait(c Change) bool {
	if c.Kind != conftext.SettingLine {
		return false
	}
	needsLine := c.To != nil && c.To.File == autoConfName
	return p.agents.Lent[c.Key] || p.agents.ForAll[c.Key] && needsLine
}

// follow makes a change, unless the node has it already. It reports false for a conflict. chain has all changes of the
// item.
func (p *pass) follow(c Change, chain []Change) (fits bool, err error) {
	own := deciding(p.linesOf(c.Name))
	switch {
	case c.isNeedless(own, p.node):
		return true, nil
	case c.isMove():
		c.To = own
	case hasValue(own, c.From):
		if c.uncoversEdit() && c.replacesHidden(own) {
			return false, nil
		}
	case hasValue(own, c.translated(c.From, p.node)):
		c.To = c.translated(c.To, p.node)
	case !slices.ContainsFunc(chain, func(other Change) bool { return c.overlooks(other) && hasValue(own, other.To) }):
		return false, nil
	}
	p.followed = append(p.followed, c.describe())
	return true, p.edit(c)
}

// isMove reports whether only the place of a rule has changed.
func (c Change) isMove() bool { return c.From != nil && c.To != nil && c.From.Value == c.To.Value }

// isNeedless reports whether a node with this item has nothing to do.
func (c Change) isNeedless(own *Item, node string) bool {
	switch {
	case own != nil && own.Own:
		return true
	case c.isMove():
		return own == nil
	}
	return hasValue(own, c.To) || hasValue(own, c.translated(c.To, node))
}

// replacesHidden reports whether ALTER SYSTEM hides a line of the node's own, which the change would replace.
func (c Change) replacesHidden(own *Item) bool {
	return own.File == autoConfName && own.Beneath != c.From.Beneath && own.Beneath != c.To.place()
}

// uncoversEdit reports whether a RESET has brought a line into force that was edited while it was hidden.
func (c Change) uncoversEdit() bool {
	return c.From != nil && c.To != nil && c.From.File == autoConfName && c.To.File != autoConfName &&
		c.From.Beneath != c.To.place()
}

func hasValue(own, other *Item) bool {
	return own == nil && other == nil || own != nil && other != nil && own.Value == other.Value
}

// overlooks reports whether the author did not know an earlier change of the item. That is the last one of a lost
// primary, whose value is not its own.
func (c Change) overlooks(other Change) bool {
	return c.After.compare(other.ID) < 0 && other.ID.compare(c.ID) < 0
}

// translated returns a setting with another node's name in place of the author's, as in a directory for each node.
func (c Change) translated(i *Item, node string) *Item {
	if i == nil || i.Kind != conftext.SettingLine || !strings.Contains(i.Value, c.Author) {
		return i
	}
	other := *i
	other.Value = strings.ReplaceAll(i.Value, c.Author, node)
	other.Line = conftext.Setting{Name: i.Key, Value: other.Value}.Line()
	return &other
}

// applySettings leaves out the settings that fail their trial.
func (n *node) applySettings(ctx context.Context) (*pass, error) {
	p, err := n.walk(settingsPart, nil)
	if err != nil || len(p.edited()) == 0 {
		return p, err
	}
	before, err := n.read()
	if err != nil {
		return p, err
	}
	refused, err := n.tried(ctx, settingsPart, p, func() (settings.List, error) {
		return settings.TryChange(ctx, n.db.Config(), before.values(), p.values())
	})
	if err != nil || len(refused) == 0 {
		return p, err
	}
	p, err = n.walk(settingsPart, refused)
	for _, name := range settings.Names(refused) {
		p.problems = append(p.problems, Problem{Cause: Rejected, What: "the setting " + name, Why: refused[name]})
	}
	return p, err
}

// values returns all settings, also those that are no items.
func (f *files) values() settings.List {
	values := settings.List{}
	for name, a := range f.loaded.Settings {
		values[name] = a.Value
	}
	return values
}

// applyAccess makes all changes or none, since one rule may be safe only beside another.
func (n *node) applyAccess(ctx context.Context) (*pass, error) {
	p, err := n.walk(accessPart, nil)
	if err != nil || len(p.edited()) == 0 {
		return p, err
	}
	_, err = n.tried(ctx, accessPart, p, func() (settings.List, error) {
		return nil, settings.TryAccess(ctx, n.db.Config(), p.roots.HBA, p.loaded, n.Nodes)
	})
	return p, err
}

// walk returns the files as they would be after the open changes of a part.
func (n *node) walk(of part, without settings.List) (*pass, error) {
	f, err := n.read()
	p := &pass{files: f}
	if err != nil {
		return p, err
	}
	open := map[ID]bool{}
	for _, id := range n.stored.Open {
		open[id] = true
	}
	if err := p.walk(n.stored.Log, open, of, without); err != nil {
		return p, err
	}
	return p, p.parse()
}

// PreviousSuffix ends the name of the file that has another one's text from before the last change.
const PreviousSuffix = ".pgsqlms-previous"

// write replaces the edited files, each unless it has changed since it was read. A crash in between leaves files that
// PostgreSQL can read: a file is written before those that include it, and postgresql.auto.conf last.
func (n *node) write(ctx context.Context, f *files) error {
	paths := f.edited()
	rank := func(path string) int {
		if path == f.roots.AutoConfig {
			return 1
		}
		return -slices.Index(f.loaded.Files, path)
	}
	slices.SortFunc(paths, func(a, b string) int { return rank(a) - rank(b) })
	return runner.AsUser(n.db.Config().User, func() error {
		for _, path := range paths {
			if err := prepare(f, path); err != nil {
				return err
			}
		}
		for _, path := range paths {
			if err := settings.ReplaceFile(ctx, path, f.onDisk[path], joinLines(f.lines[path]), 0o600); err != nil {
				return err
			}
		}
		return nil
	})
}

// prepare keeps the text of a file, and refuses one that the system user may not change.
func prepare(f *files, path string) error {
	before, exists := f.onDisk[path]
	if !exists {
		return os.MkdirAll(filepath.Dir(path), 0o700)
	}
	file, err := safefile.Open(safefile.Resolve(path), os.O_WRONLY, 0) // a rename would replace a protected file, too
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), safefile.ReplaceWithMode(path+PreviousSuffix, before, 0o600))
}
