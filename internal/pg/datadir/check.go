package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/text/shell"
)

// Errors of CheckDataDir.
var (
	ErrDataDirMissing = errors.New("the data directory does not exist")
	ErrNotDirectory   = errors.New("the data directory is not a directory")
	ErrDataDirAccess  = errors.New("the data directory has a wrong owner or mode")
)

// forbiddenBits are the permissions the server refuses on its data directory:
// writing for the group and anything for others (checkDataDir in PostgreSQL's
// miscinit.c; PG_MODE_MASK_GROUP).
const forbiddenBits fs.FileMode = 0o027

// CheckDataDir checks what the server checks before it starts: the data
// directory exists, is a directory, belongs to the system user, and has mode
// 0700 or 0750. A configuration directory apart from it must exist too.
//
// Its errors wrap ErrDataDirMissing, ErrNotDirectory or ErrDataDirAccess;
// the last one also when the user cannot even reach the directory.
func (d *Dir) CheckDataDir() error {
	info, err := d.statDirectory(d.cfg.DataDir)
	if err != nil {
		return err
	}
	if err := d.checkOwner(info); err != nil {
		return err
	}
	if info.Mode().Perm()&forbiddenBits != 0 {
		return fmt.Errorf("%w: %s has mode %04o, expected 0700 or 0750; run: %s",
			ErrDataDirAccess, d.cfg.DataDir, info.Mode().Perm(),
			shell.As(d.cfg.User.Name, "chmod", "0700", d.cfg.DataDir))
	}
	if d.cfg.PGData == d.cfg.DataDir {
		return nil
	}
	_, err = d.statDirectory(d.cfg.PGData)
	return err
}

func (d *Dir) checkOwner(info fs.FileInfo) error {
	status, ok := info.Sys().(*syscall.Stat_t)
	if ok && status.Uid == d.cfg.User.UID {
		return nil
	}
	found := "an unknown user"
	if ok {
		found = fmt.Sprintf("uid %d", status.Uid)
	}
	return fmt.Errorf("%w: %s belongs to %s, expected %s (uid %d)",
		ErrDataDirAccess, d.cfg.DataDir, found, d.cfg.User.Name, d.cfg.User.UID)
}

// statDirectory stats a directory as the system user. Like the server, it accepts a symbolic link to one.
func (d *Dir) statDirectory(path string) (info fs.FileInfo, err error) {
	if !filepath.IsAbs(path) {
		return nil, fmt.Errorf("%w: %q is not an absolute path", ErrNotDirectory, path)
	}
	err = d.AsUser(func() error {
		info, err = os.Stat(path)
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s", ErrDataDirMissing, path)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w: %s cannot reach %s", ErrDataDirAccess, d.cfg.User.Name, path)
	case errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENOTDIR):
		return nil, fmt.Errorf("%w: %w", ErrNotDirectory, err)
	case err != nil:
		return nil, err
	case !info.IsDir():
		return nil, fmt.Errorf("%w: %s is %s", ErrNotDirectory, path, safefile.Kind(info.Mode()))
	}
	return info, nil
}
