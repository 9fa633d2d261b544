package newdata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"pgsqlms/internal/pg/volumes"
)

// A directory that contains a mount point can be renamed, and the mount moves with it. The pg_wal volume would then be
// in the old data, or be emptied with them, and at the next boot would hide the new pg_wal. So only a rejoin in place
// takes such a directory.

// ErrMountsUnknown means that the mount points could not be read.
var ErrMountsUnknown = errors.New("it cannot be told what is mounted")

// ErrMounted means that something is mounted in a directory that was to be moved or removed.
var ErrMounted = errors.New("a file system is mounted there")

// mounts returns the mount points that this process sees, without links.
func (d *DataDir) mounts() ([]string, error) {
	points, err := volumes.Mounted(d.proc)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", ErrMountsUnknown, err.Error())
	}
	return points, nil
}

// hasNoInnerMount reports whether it is known that nothing is mounted below the data directory.
func (d *DataDir) hasNoInnerMount() bool {
	mounted, err := d.mounts()
	var dir string
	err = errors.Join(err, d.asUser(func() (err error) { dir, err = d.cfg.RealDataDir(); return err }))
	return err == nil && !slices.ContainsFunc(within(mounted, dir), func(point string) bool { return point != dir })
}

// within returns the paths that lie in a directory, or are that directory.
func within(paths []string, dir string) (found []string) {
	for _, path := range paths {
		if volumes.IsWithin(path, dir) && !slices.Contains(found, path) {
			found = append(found, path)
		}
	}
	return found
}

// readFstab returns the text of /etc/fstab; empty if there is none.
func readFstab() (string, error) {
	text, err := os.ReadFile(volumes.FstabPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%w: %s", ErrMountsUnknown, err.Error())
	}
	return string(text), nil
}

// checkNotMounted returns an error if something is mounted in the data directory or the work directory. It guards every
// move and removal. Its errors wrap ErrMounted or ErrMountsUnknown.
func (r *Rejoin) checkNotMounted() error { return r.checkNoMountIn(r.dir, r.work) }

func (r *Rejoin) checkNoMountIn(dirs ...string) error {
	mounted, err := r.data.mounts()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if found := within(mounted, dir); len(found) > 0 {
			return fmt.Errorf("%w: %s, expected nothing of that kind in %s: nothing was moved or removed", ErrMounted,
				strings.Join(found, ", "), dir)
		}
	}
	return nil
}
