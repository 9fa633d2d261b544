// Package volumes finds the directories that an instance needs, each of which may be on a volume of its own.
package volumes

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// TablespacePrefix begins the name of the one entry that an instance of this major version has in a tablespace's
// directory.
func TablespacePrefix(major int) string { return fmt.Sprintf("PG_%d_", major) }

// Directories returns the directories of an instance's configuration, data, WAL and tablespaces, sorted. For a symbolic
// link it adds the target, which need not exist. It reads as the instance's user.
func Directories(user runner.User, pgdata, dataDir string) (dirs []string, err error) {
	err = runner.AsUser(user, func() error {
		links := filepath.Join(dataDir, "pg_tblspc")
		names, err := safefile.ListNames(links)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		dirs = []string{
			pgdata, dataDir, safefile.Resolve(pgdata), safefile.Resolve(dataDir),
			safefile.Resolve(filepath.Join(dataDir, "pg_wal")),
		}
		for _, name := range names {
			dirs = append(dirs, safefile.Resolve(filepath.Join(links, name)))
		}
		return nil
	})
	slices.Sort(dirs)
	return slices.Compact(dirs), err
}

// Space is the size of a file system, and what users other than root may still write there, in bytes.
type Space struct{ Size, Free uint64 }

// SpaceOf returns the space of a directory's file system.
func SpaceOf(dir string) (Space, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Space{}, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	block := uint64(max(s.Bsize, 0))
	return Space{Size: s.Blocks * block, Free: s.Bavail * block}, nil
}

// FreeSpace returns the Free of SpaceOf.
func FreeSpace(dir string) (uint64, error) {
	space, err := SpaceOf(dir)
	return space.Free, err
}
