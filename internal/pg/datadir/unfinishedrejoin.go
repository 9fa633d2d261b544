package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"pgsqlms/internal/pg/safefile"
)

// RealDataDir returns the data directory's path with symbolic links resolved, whether it exists or not. It runs as the
// system user.
func (c Config) RealDataDir() (string, error) {
	path := safefile.Resolve(c.DataDir)
	if _, err := os.Readlink(path); err == nil { // a loop of links
		return "", fmt.Errorf("%s: %w", c.DataDir, syscall.ELOOP)
	}
	return path, nil
}

// UnfinishedRejoin returns the work directory of a running or interrupted rejoin; empty if there is none. Any file of
// that name counts. It looks as the system user, and finds none in a parent directory that this user cannot search.
func (d *Dir) UnfinishedRejoin() (found string, err error) {
	err = d.AsUser(func() error {
		dir, err := d.cfg.RealDataDir()
		if err == nil {
			_, err = os.Lstat(dir + RejoinSuffix)
		}
		switch {
		case err == nil:
			found = dir + RejoinSuffix
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR),
			errors.Is(err, syscall.ELOOP):
			return nil // other checks report what is wrong with the data directory
		}
		return err
	})
	return found, err
}

// The names by which an instance recognizes a rejoin; see package rejoin for the whole layout.
const (
	RejoinSuffix   = ".pgsqlms-rejoin" // appended to the data directory's path, gives the work directory
	RejoinOwnFiles = "own"             // in the work directory, holds copies of the node's own files
)
