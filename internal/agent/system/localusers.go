package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"pgsqlms/internal/sys/runner"
)

func (localHost) LookupUser(ctx context.Context, name string) (runner.User, error) {
	return runner.LookupUser(ctx, name)
}

func (localHost) LookupUID(ctx context.Context, uid uint32) (runner.User, bool) {
	account, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
	if err != nil {
		return runner.User{}, false
	}
	known, err := runner.LookupUser(ctx, account.Username)
	return known, err == nil && known.UID == uid
}

func (localHost) IsRoot() bool { return os.Geteuid() == 0 }

func (localHost) OwnerOf(dir string) DataOwner { return ownerOf(dir) }

func (localHost) PrepareLog(path string, user runner.User) error {
	if err := createLog(path, int(user.UID), int(user.GID)); err != nil {
		return err
	}
	return canAppend(path, user)
}

// canAppend opens the file as the user, the way the launch will.
func canAppend(path string, user runner.User) error {
	return runner.AsUser(user, func() error {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%s is not a regular file", path)
		}
		return err
	})
}

func createLog(path string, uid, gid int) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o640)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Chown(uid, gid)
}
