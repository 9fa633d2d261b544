package safefile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pgsqlms/internal/sys/runner"
)

// Size limits in bytes for files in the data directory. PostgreSQL writes far less; a larger file is somebody else's.
const (
	MaxSmall = 16 << 10 // PG_VERSION, postmaster.pid
	MaxLarge = 1 << 20  // history files, recovery templates, password files
)

// ErrNotRegular means that a path is not a regular file.
var ErrNotRegular = errors.New("not a regular file")

// ErrTooLarge means that a file is larger than PostgreSQL would ever write it.
var ErrTooLarge = errors.New("larger than expected")

// Read reads a regular file of at most that many bytes. It does not follow a symbolic link in the last path component
// or block on a FIFO.
func Read(path string, most int64) ([]byte, error) {
	f, err := Open(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAtMost(f, most)
}

func readAtMost(f *os.File, most int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, most+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s: %w, at most %d bytes", f.Name(), ErrTooLarge, most)
	}
	return data, nil
}

// Open opens a regular file and refuses anything else.
func Open(path string, flags int, mode fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(path, flags|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, mode)
	if err != nil {
		return nil, openError(path, err)
	}
	return onlyRegular(f)
}

func onlyRegular(f *os.File) (*os.File, error) {
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	if !info.Mode().IsRegular() {
		f.Close()
		return nil, NotRegular(f.Name())
	}
	return f, nil
}

// OpenDirectory opens a directory without blocking if a FIFO is in its place.
func OpenDirectory(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NONBLOCK, 0)
}

// openError explains a failed open. A link, directory, socket or device each gives a different errno, which says less
// than naming the file type.
func openError(path string, err error) error {
	if info, statErr := os.Lstat(path); statErr == nil && !info.Mode().IsRegular() {
		return NotRegular(path)
	}
	return err
}

// NotRegular returns an ErrNotRegular that names the type of the file at path. The second stat only serves the message.
func NotRegular(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return fmt.Errorf("%s: %w", path, ErrNotRegular)
	}
	return fmt.Errorf("%s is %s: %w; remove it", path, Kind(info.Mode()), ErrNotRegular)
}

func Kind(mode fs.FileMode) string {
	switch {
	case mode&fs.ModeSymlink != 0:
		return "a symbolic link"
	case mode.IsDir():
		return "a directory"
	case mode&fs.ModeNamedPipe != 0:
		return "a named pipe"
	case mode&fs.ModeSocket != 0:
		return "a socket"
	case mode.IsRegular():
		return "a regular file"
	}
	return "a device"
}

// ListNames returns the names in a directory, without blocking if a FIFO is in its place.
func ListNames(path string) ([]string, error) {
	d, err := OpenDirectory(path)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.Readdirnames(-1)
}

// OpenEntries returns an open directory, and its entries sorted by name. With very many files, calls that are relative
// to the directory take a third of the time of those with a whole path.
func OpenEntries(path string) (*os.File, []fs.DirEntry, error) {
	dir, err := OpenDirectory(path)
	if err != nil {
		return nil, nil, err
	}
	entries, err := dir.ReadDir(-1)
	if err != nil {
		return nil, nil, errors.Join(err, dir.Close())
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return dir, entries, nil
}

// SyncDirectory writes a directory to disk, so that new names and renames in it survive a crash.
func SyncDirectory(dir string) error { return syncOpened(OpenDirectory(dir)) }

// Sync writes a file or a directory to disk.
func Sync(path string) error { return syncOpened(os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)) }

func syncOpened(f *os.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// maxLinks is how many symbolic links are followed; the kernel also gives up after 40.
const maxLinks = 40

// resolve is Resolve, following at most that many links.
func resolve(path string, links int) string {
	path = filepath.Clean(path) // with a slash at its end, Dir and Base would both have the last name
	if dir := filepath.Dir(path); dir != path {
		path = filepath.Join(resolve(dir, links), filepath.Base(path))
	}
	target, err := os.Readlink(path)
	if err != nil || links == 0 {
		return path
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(path), target)
	}
	return resolve(target, links-1)
}

// CreateOnce creates a file with that text unless it exists, and syncs it in either case: an existing file may not be
// on disk yet. Its mode follows that of dataDir.
func CreateOnce(dataDir, path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, FileMode(dataDir))
	switch {
	case errors.Is(err, fs.ErrExist):
		f, err = Open(path, os.O_RDONLY, 0)
	case err == nil:
		if _, err = f.WriteString(text); err != nil {
			f.Close()
		}
	}
	if err != nil {
		return err
	}
	return syncAndClose(f)
}

// syncAndClose syncs and closes a file, and syncs its directory.
func syncAndClose(f *os.File) error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return SyncDirectory(filepath.Dir(f.Name()))
}

// FileMode returns 0600, or 0640 if the data directory is group-readable, as the server does for its own files.
func FileMode(dataDir string) fs.FileMode {
	info, err := os.Stat(dataDir)
	if err != nil {
		return 0o600
	}
	return 0o600 | info.Mode().Perm()&0o040
}

// ReadAs reads a regular file of at most that many bytes with the credentials of user.
func ReadAs(user runner.User, path string, most int64) (data []byte, err error) {
	err = runner.AsUser(user, func() error {
		data, err = Read(path, most)
		return err
	})
	return data, err
}

// Resolve follows the symbolic links in a path as far as they lead; the last component may be missing. The kernel names
// a process's working directory the same way.
func Resolve(path string) string { return resolve(path, maxLinks) }

// RemoveDurably removes a file, and flushes its directory. A missing file is no error.
func RemoveDurably(path string) error {
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return SyncDirectory(filepath.Dir(path))
}

// RemoveEntries removes the entries of a directory whose names match.
func RemoveEntries(dir string, fits func(string) bool) error {
	names, err := ListNames(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if fits(name) {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
