package safefile

import (
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/sys/runner"
)

// Disk is this node's files, as a user finds them.
type Disk struct{ User runner.User }

func (d Disk) Read(path string) (string, error) {
	content, err := ReadAs(d.User, d.Resolve(path), MaxLarge)
	return string(content), err
}

func (d Disk) List(dir string) (names []string, err error) {
	err = runner.AsUser(d.User, func() error {
		names, err = ListNames(dir)
		names = slices.DeleteFunc(names, func(name string) bool {
			info, err := os.Stat(filepath.Join(dir, name))
			return err == nil && info.IsDir()
		})
		return err
	})
	return names, err
}

// Resolve returns where a path leads.
func (d Disk) Resolve(path string) string {
	_ = runner.AsUser(d.User, func() error { path = Resolve(path); return nil })
	return path
}
