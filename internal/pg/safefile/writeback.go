package safefile

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// FileSystem is what a flush needs to know of one.
type FileSystem struct {
	Device uint64
	// SyncsAsAWhole means that SyncFileSystem is known to reach the disk. With FUSE, for example, only fsync does.
	SyncsAsAWhole bool
}

// FileSystemOf returns the file system of an open directory.
func FileSystemOf(dir *os.File) (FileSystem, error) {
	var file unix.Stat_t
	var system unix.Statfs_t
	if err := cmp.Or(unix.Fstat(int(dir.Fd()), &file), unix.Fstatfs(int(dir.Fd()), &system)); err != nil {
		return FileSystem{}, &fs.PathError{Op: "stat", Path: dir.Name(), Err: err}
	}
	known := []uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC}
	return FileSystem{file.Dev, slices.Contains(known, uint32(system.Type))}, nil
}

// SyncFileSystem writes all of an open directory's file system to disk. It misses write errors before Linux 5.8, and
// those of the journal before 5.17. From 5.8 on, it also reports any file's earlier error, but only once.
func SyncFileSystem(dir *os.File) error {
	return os.NewSyscallError("syncfs", unix.Syncfs(int(dir.Fd())))
}

// AwaitWrites hands the data of a file in dir to the disk, and returns an error if a write of them has failed. That
// alone does not make the file outlast a power loss.
func AwaitWrites(dir *os.File, name string) error {
	failed := func(op string, err error) error {
		return &fs.PathError{Op: op, Path: filepath.Join(dir.Name(), name), Err: err}
	}
	file, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return failed("open", err)
	}
	err = cmp.Or(unix.SyncFileRange(file, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT), unix.Close(file))
	if err != nil {
		return failed("sync", err)
	}
	return nil
}
