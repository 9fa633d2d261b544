package safefile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// SyncFileSystem writes all of an open directory's file system to disk. Before Linux 5.17, syncfs drops an error of the
// journal or of the disk's cache. The fsync after it reports that.
func SyncFileSystem(dir *os.File) error {
	return errors.Join(os.NewSyscallError("syncfs", unix.Syncfs(int(dir.Fd()))), dir.Sync())
}

// AwaitWrites hands the data of a file in dir to the disk, and returns the same write errors as fsync would. Only with
// SyncFileSystem does the file outlast a power loss.
func AwaitWrites(dir *os.File, name string) error {
	file, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err == nil {
		err = cmp.Or(unix.SyncFileRange(file, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT), unix.Close(file))
	}
	if err != nil {
		return &fs.PathError{Op: "sync", Path: filepath.Join(dir.Name(), name), Err: err}
	}
	return nil
}
