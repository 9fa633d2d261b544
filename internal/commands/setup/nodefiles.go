package setup

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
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

// cloned are this node's files as they will be after a clone: the primary's, and the node's others outside the data
// directory.
type cloned struct {
	primarys texts
	own      safefile.Disk
	dataDir  string
}

func (c cloned) Read(path string) (string, error) {
	if text, err := c.primarys.Read(path); err == nil || volumes.IsBelow(path, c.dataDir) {
		return text, err
	}
	return c.own.Read(path)
}

func (c cloned) List(dir string) ([]string, error) {
	names, _ := c.primarys.List(dir)
	own, err := c.own.List(dir)
	if volumes.IsWithin(dir, filepath.Clean(c.dataDir)) || errors.Is(err, fs.ErrNotExist) {
		return names, nil
	}
	return slices.Compact(slices.Sorted(slices.Values(append(names, own...)))), err
}
