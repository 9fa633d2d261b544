package setup

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
)

// texts are files in memory, by path. Every directory exists.
type texts map[string]string

func (t texts) Read(path string) (string, error) {
	if text, found := t[path]; found {
		return text, nil
	}
	return "", fs.ErrNotExist
}

func (t texts) List(dir string) (names []string, _ error) {
	for path := range t {
		if filepath.Dir(path) == dir {
			names = append(names, filepath.Base(path))
		}
	}
	return names, nil
}

func (t texts) paths() []string { return slices.Sorted(maps.Keys(t)) }

// disk is this node's files, as a user finds them.
type disk struct{ user command.User }

func (b *builder) disk() disk { return disk{b.layout.User} }

func (d disk) Read(path string) (string, error) {
	content, err := safefile.ReadAs(d.user, d.resolve(path), safefile.MaxLarge)
	return string(content), err
}

func (d disk) List(dir string) (names []string, err error) {
	err = command.AsUser(d.user, func() error {
		names, err = safefile.ListNames(dir)
		names = slices.DeleteFunc(names, func(name string) bool {
			info, err := os.Stat(filepath.Join(dir, name))
			return err == nil && info.IsDir()
		})
		return err
	})
	return names, err
}

// resolve returns where a path leads.
func (d disk) resolve(path string) string {
	_ = command.AsUser(d.user, func() error { path = safefile.Resolve(path); return nil })
	return path
}

// edited are files as they will be after some edits.
type edited struct {
	conftext.Files
	edits []edit
}

func (f edited) Read(path string) (string, error) {
	text, err := f.Files.Read(path)
	for _, e := range f.edits {
		if err == nil && filepath.Clean(e.path) == path {
			text, err = e.change(text)
		}
	}
	return text, err
}

// cloned are this node's files as they will be after a clone: the primary's, and the node's others outside the data directory.
type cloned struct {
	primarys texts
	own      disk
	dataDir  string
}

func (c cloned) Read(path string) (string, error) {
	if text, err := c.primarys.Read(path); err == nil || isBelow(path, c.dataDir) {
		return text, err
	}
	return c.own.Read(path)
}

func (c cloned) List(dir string) ([]string, error) {
	names, _ := c.primarys.List(dir)
	own, err := c.own.List(dir)
	if isBelow(dir+"/", c.dataDir) || errors.Is(err, fs.ErrNotExist) {
		return names, nil
	}
	return slices.Compact(slices.Sorted(slices.Values(append(names, own...)))), err
}
