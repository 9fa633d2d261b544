package newdata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg/safefile"
)

// The parent of a data directory that is a mount point often belongs to root. Root then creates and removes the empty
// directories beside the data, and the system user does everything in them.

// makeBeside durably creates a directory of the system user's beside the data directory dir, unless it exists.
func (d *DataDir) makeBeside(dir, path string) error {
	err := d.asUser(func() error {
		if there, err := isDirectory(path); err != nil || there && isWritable(path) {
			return err
		}
		if err := os.Mkdir(path, 0o700); err != nil {
			return err
		}
		return safefile.SyncDirectory(filepath.Dir(path))
	})
	if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return d.inRootsParent(dir, path, err, func(parent int, name string) error {
		// It gets its name last, so that a kill leaves none of root's there. The rename replaces only an empty
		// directory.
		next := "." + filepath.Base(dir) + ".pgsqlms-new"
		_ = unix.Unlinkat(parent, next, unix.AT_REMOVEDIR)
		if err := unix.Mkdirat(parent, next, 0o700); err != nil {
			return err
		}
		defer unix.Unlinkat(parent, next, unix.AT_REMOVEDIR) //nolint:errcheck // as a rule it is gone
		if err := unix.Fchownat(parent, next, int(d.cfg.User.UID), int(d.cfg.User.GID),
			unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return err
		}
		return unix.Renameat(parent, next, parent, name)
	})
}

// removeBeside removes a directory beside the data directory dir, with all in it.
func (d *DataDir) removeBeside(dir, path string) error {
	err := d.asUser(func() error { return os.RemoveAll(path) })
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return d.inRootsParent(dir, path, err, func(parent int, name string) error {
		return unix.Unlinkat(parent, name, unix.AT_REMOVEDIR)
	})
}

// inRootsParent calls do as root with the open parent of path. It returns denied instead, unless that parent belongs to
// root and has the system user's data directory: links on the way to it may be under that user's control.
func (d *DataDir) inRootsParent(dir, path string, denied error, do func(parent int, name string) error) error {
	parent, err := safefile.OpenDirectory(filepath.Dir(path))
	if err != nil {
		return denied
	}
	defer parent.Close()
	fd := int(parent.Fd())
	var above, data unix.Stat_t
	if unix.Fstat(fd, &above) != nil || unix.Fstatat(fd, filepath.Base(dir), &data, unix.AT_SYMLINK_NOFOLLOW) != nil ||
		!isRootsAlone(above) || data.Mode&unix.S_IFMT != unix.S_IFDIR || data.Uid != d.cfg.User.UID {
		return denied
	}
	if err := do(fd, filepath.Base(path)); err != nil {
		return fmt.Errorf("%w; and as root: %w", denied, err)
	}
	return parent.Sync()
}

// isRootsAlone reports whether only root can write to a directory.
func isRootsAlone(dir unix.Stat_t) bool { return dir.Uid == 0 && dir.Mode&0o022 == 0 }

// isClosed reports whether neither this thread's user nor root for that user creates anything in a directory.
func isClosed(dir string) bool {
	var s unix.Stat_t
	return !isWritable(dir) && (unix.Stat(dir, &s) != nil || !isRootsAlone(s))
}

// isWritable reports whether this thread's user can write to a file or directory.
func isWritable(path string) bool {
	return unix.Faccessat(unix.AT_FDCWD, path, unix.W_OK, unix.AT_EACCESS) == nil
}
