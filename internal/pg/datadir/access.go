package datadir

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// FileType returns the type of the file at path, as the system user sees it. It does not follow a symbolic link.
func (d *Dir) FileType(path string) (mode fs.FileMode, err error) {
	err = d.AsUser(func() error {
		info, err := os.Lstat(path)
		if err == nil {
			mode = info.Mode().Type()
		}
		return err
	})
	return mode, err
}

// IsDataDir reports whether a path leads to the data directory.
func (d *Dir) IsDataDir(path string) (same bool, err error) {
	err = d.AsUser(func() error {
		other, err := os.Stat(path)
		if err != nil {
			return err
		}
		ours, err := os.Stat(d.cfg.DataDir)
		same = err == nil && os.SameFile(other, ours)
		return err
	})
	return same, err
}

// CheckWritable returns an error if the system user cannot create a file in the data directory.
func (d *Dir) CheckWritable() error {
	return d.AsUser(func() error {
		return syscall.Faccessat(unix.AT_FDCWD, d.cfg.DataDir, unix.W_OK|unix.X_OK, unix.AT_EACCESS)
	})
}
