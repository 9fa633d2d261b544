package system

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/runner"
)

type localFiles struct{}

// maxFile exceeds the size in bytes of the largest cluster's state file.
const maxFile = 1 << 20

func (localFiles) ReadFile(path string) ([]byte, error) {
	opened, err := runner.OpenOwn(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	return io.ReadAll(io.LimitReader(opened, maxFile))
}

func (localFiles) WriteFile(path string, content []byte) error {
	return os.WriteFile(path, content, 0o600)
}

func (localFiles) ReplaceFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return runner.ReplaceFile(path, content)
}

func (localFiles) SetModified(path string, t time.Time) error { return os.Chtimes(path, t, t) }

func (localFiles) OverwriteFile(path string, content []byte) error {
	opened, err := runner.OpenOwn(path, os.O_WRONLY)
	if err != nil {
		return err
	}
	_, err = opened.WriteAt(content, 0)
	return errors.Join(err, opened.Truncate(int64(len(content))), opened.Close())
}

func (localFiles) CreateFile(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, _ = f.Write(content)
	_ = f.Close()
	return nil
}

func (localFiles) RenameNew(from, to string) error {
	return unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
}

func (localFiles) Remove(path string) error { return os.Remove(path) }

func (localFiles) Chmod(path string, mode fs.FileMode) error { return os.Chmod(path, mode) }

func (localFiles) Stat(path string) (FileInfo, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return FileInfo{}, err
	}
	return FileInfo{Modified: info.ModTime(), Perm: info.Mode().Perm(), Own: runner.IsOwn(info)}, nil
}

func (localFiles) TryLock(path string) (Lock, error) {
	lock, err := runner.TryLock(path)
	if err != nil {
		return nil, err
	}
	return lock, nil
}
