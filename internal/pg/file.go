package pg

import (
	"errors"
	"io/fs"
	"os"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/safefile"
)

// asUser runs fn with the credentials of the system user.
func (d *Dir) asUser(fn func() error) error {
	return command.AsUser(d.cfg.User, fn)
}

// readFile reads a file of the data directory as the system user.
func (d *Dir) readFile(name string, most int64) ([]byte, error) {
	return safefile.ReadAs(d.cfg.User, d.path(name), most)
}

// fileExists reports whether the data directory has a plain file of that name.
func (d *Dir) fileExists(name string) (bool, error) {
	found := false
	err := d.asUser(func() error {
		info, err := os.Lstat(d.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return safefile.NotRegular(d.path(name))
		}
		found = true
		return nil
	})
	return found, err
}
