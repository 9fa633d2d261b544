package runner

import (
	"errors"
	"os"
	"syscall"
)

// TryLock creates a file if necessary and locks it until it is closed or this process exits. The error is EWOULDBLOCK
// if another process holds it.
func TryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return nil, err
	}
	if err := TryLockFile(f); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// TryLockFile is TryLock for a file or a directory that is open already.
func TryLockFile(f *os.File) error {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// IsLocked reports whether an error of TryLock means that another process holds the file.
func IsLocked(err error) bool { return errors.Is(err, syscall.EWOULDBLOCK) }
