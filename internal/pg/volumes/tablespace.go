package volumes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// TablespaceError says why a directory cannot hold a tablespace.
type TablespaceError struct {
	Dir string
	Err error
}

func (e *TablespaceError) Error() string { return e.Dir + ": " + e.Err.Error() }

func (e *TablespaceError) Unwrap() error { return e.Err }

// MakeTablespace creates the directory of a tablespace as the instance's user, and reports whether it was missing. It
// creates none where a volume may be missing, since the data would fill another one, and be hidden by a later mount.
// Its error is a TablespaceError.
func MakeTablespace(ctx context.Context, user runner.User, dir string) (made bool, err error) {
	// PostgreSQL begins with the same call (create_tablespace_directories in tablespace.c).
	err = runner.AsUser(user, func() error {
		info, err := os.Stat(dir)
		if err != nil {
			return err
		}
		return os.Chmod(dir, info.Mode())
	})
	if made = errors.Is(err, fs.ErrNotExist); made {
		err = create(ctx, user, dir)
	}
	if err != nil {
		return false, &TablespaceError{Dir: dir, Err: err}
	}
	return made, nil
}

func create(ctx context.Context, user runner.User, dir string) error {
	if point := Missing(ctx, user, dir); point != "" {
		return fmt.Errorf("nothing is mounted on %s", point)
	}
	mounted, err := Mounted("/proc")
	if err != nil {
		return err
	}
	return runner.AsUser(user, func() error {
		if safefile.Resolve(dir) != filepath.Join(safefile.Resolve(filepath.Dir(dir)), filepath.Base(dir)) {
			return errors.New("it is a link to a directory that does not exist")
		}
		return createBelow(dir, mounted)
	})
}

// createBelow creates a directory and its parents durably. The nearest one that exists must not look like a mount point
// without its volume, which fstab need not know of.
func createBelow(dir string, mounted []string) error {
	parent := filepath.Dir(dir)
	switch entries, err := safefile.ListNames(parent); {
	case errors.Is(err, fs.ErrNotExist):
		if err := createBelow(parent, mounted); err != nil {
			return err
		}
	case err != nil:
		return err
	case len(entries) == 0 && !slices.Contains(mounted, safefile.Resolve(parent)):
		return fmt.Errorf("%s is empty, so a volume may be missing there", parent)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return safefile.SyncDirectory(parent)
}
