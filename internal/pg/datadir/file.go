package datadir

import (
	"errors"
	"io/fs"
	"os"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// AsUser runs fn with the credentials of the system user.
func (d *Dir) AsUser(fn func() error) error {
	return runner.AsUser(d.cfg.User, fn)
}

// ReadFile reads a file of the data directory as the system user.
func (d *Dir) ReadFile(name string, most int64) ([]byte, error) {
	return safefile.ReadAs(d.cfg.User, d.Path(name), most)
}

// FileExists reports whether the data directory has a plain file of that name.
func (d *Dir) FileExists(name string) (bool, error) {
	found := false
	err := d.AsUser(func() error {
		info, err := os.Lstat(d.Path(name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return safefile.NotRegular(d.Path(name))
		}
		found = true
		return nil
	})
	return found, err
}
