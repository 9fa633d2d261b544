package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// OpenOwn opens a file only if it is a regular file that this user owns. Others may be able to write to its directory:
// what they plant there is not followed, waited for or trusted.
func OpenOwn(path string, flags int) (*os.File, error) {
	f, err := os.OpenFile(path, flags|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !IsOwn(info) {
		err = fmt.Errorf("%s: not a file of this user's", path)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// IsOwn reports whether a file is one that OpenOwn opens.
func IsOwn(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && info.Mode().IsRegular() && int(stat.Uid) == os.Geteuid() && stat.Nlink == 1
}

// ReplaceFile replaces a file atomically, so that nobody reads half of it.
func ReplaceFile(path string, text []byte) error {
	return replace(path, text, func(*os.File) error { return nil })
}

// ReplaceDurably is ReplaceFile for a file that must survive a power loss.
func ReplaceDurably(path string, text []byte) error {
	if err := replace(path, text, (*os.File).Sync); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func replace(path string, text []byte, flush func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(text)
	if err = errors.Join(err, flush(f), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
