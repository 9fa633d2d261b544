package pg

import (
	"errors"
	"io/fs"
	"os"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/safefile"
)

// asUser runs fn with the credentials of the system user.
func (i *Instance) asUser(fn func() error) error {
	return command.AsUser(i.cfg.User, fn)
}

// readFile reads a file of the data directory as the system user.
func (i *Instance) readFile(name string, most int64) ([]byte, error) {
	return safefile.ReadAs(i.cfg.User, i.path(name), most)
}

// fileExists reports whether the data directory has a plain file of that name.
func (i *Instance) fileExists(name string) (bool, error) {
	found := false
	err := i.asUser(func() error {
		info, err := os.Lstat(i.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return safefile.NotRegular(i.path(name))
		}
		found = true
		return nil
	})
	return found, err
}
