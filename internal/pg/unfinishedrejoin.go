package pg

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/internal/pg/safefile"
)

// RealDataDir returns the data directory behind the links on its path, as the kernel would name it, whether it is there or not.
// It runs as the system user.
func (c Config) RealDataDir() (string, error) {
	path := safefile.Resolve(filepath.Clean(c.DataDir))
	if _, err := os.Readlink(path); err == nil { // a ring of them
		return "", fmt.Errorf("%s: %w", c.DataDir, syscall.ELOOP)
	}
	return path, nil
}

// UnfinishedRejoin finds the directory of a rejoin that is under way, or was interrupted; empty if there is none. Whatever has
// its name counts. It is looked for as the system user; a parent directory that this user cannot search has none.
func (i *Instance) UnfinishedRejoin() (found string, err error) {
	err = i.asUser(func() error {
		dir, err := i.cfg.RealDataDir()
		if err == nil {
			_, err = os.Lstat(dir + RejoinSuffix)
		}
		switch {
		case err == nil:
			found = dir + RejoinSuffix
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
			return nil // what is wrong with the data directory, others say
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
