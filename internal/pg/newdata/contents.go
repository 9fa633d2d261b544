package newdata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
)

// contents classifies what is at the data directory's path.
type contents int

const (
	contentsNone     contents = iota // no directory
	contentsEmpty                    // an empty directory, as an administrator might create
	contentsForeign                  // files that are not PostgreSQL's
	contentsDamaged                  // PostgreSQL's files, without a valid PG_VERSION or pg_control
	contentsComplete                 // data with PG_VERSION and pg_control
)

const notADataDir = "has neither PG_VERSION nor base and global, or has another data directory in it: it is no data " +
	"directory"

// contentsOf classifies dir. Anything other than a directory is an error. It runs as the system user.
func contentsOf(dir string) (contents, error) {
	there, err := isDirectory(dir)
	if err != nil || !there {
		return contentsNone, err
	}
	names, err := safefile.ListNames(dir)
	switch {
	case err != nil:
		return contentsNone, err
	case len(names) == 0:
		return contentsEmpty, nil
	case isForeign(dir, names):
		return contentsForeign, nil
	case hasData(dir):
		return contentsComplete, nil
	}
	return contentsDamaged, nil
}

// isForeign reports whether a non-empty directory is not a data directory. Without PG_VERSION, a data directory has
// base and global, or a configuration, which may be restored by hand before the data. A directory that contains a data
// directory is a parent named by mistake, and a server may be running in there.
func isForeign(dir string, names []string) bool {
	has := func(name string) bool { return slices.Contains(names, name) }
	if has("PG_VERSION") {
		return false
	}
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name, "PG_VERSION")); err == nil {
			return true
		}
	}
	return (!has("base") || !has("global")) && !has("postgresql.conf")
}

// hasData reports whether dir has a valid PG_VERSION and a pg_control of the right size.
func hasData(dir string) bool {
	text, err := safefile.Read(filepath.Join(dir, "PG_VERSION"), safefile.MaxSmall)
	if err != nil {
		return false
	}
	if _, err := datadir.ParseVersionFile(string(text)); err != nil {
		return false
	}
	control, err := os.Lstat(filepath.Join(dir, datadir.ControlFile))
	return err == nil && control.Mode().IsRegular() && control.Size() == datadir.ControlSize
}

// isMarkedComplete reports whether the work directory holds complete data that only need to be moved into place.
func isMarkedComplete(work string) bool {
	_, err := os.Lstat(filepath.Join(work, completeMarker))
	there, dirErr := isDirectory(filepath.Join(work, newData))
	return err == nil && dirErr == nil && there
}

// hasOwn reports whether the work directory holds a complete copy of the node's own files.
func hasOwn(work string) bool {
	_, err := os.Lstat(filepath.Join(work, ownComplete))
	return err == nil
}

// needsOwn reports whether the work directory may hold the only copy of the node's own files.
func needsOwn(work string, found contents) bool {
	return found == contentsNone || hasOwn(work) && found != contentsComplete
}

// errContested returns the error for complete data whose place is taken by something else.
func errContested(dir, work string) error {
	return fmt.Errorf("whole data are in %s, and %s, where they belong, is there and has none: it was not touched; "+
		"to do: move %[2]s away, and run it again", filepath.Join(work, newData), dir)
}

// removeWork removes the work directory.
func (r *Rejoin) removeWork() error {
	if err := r.emptyWork(); err != nil {
		return err
	}
	return ignoreNotExist(os.Remove(r.work))
}

// emptyWork removes all in the work directory, or a file of its name. The markers go first, so that after an
// interruption partial data or own files are not taken for complete.
func (r *Rejoin) emptyWork() error {
	info, err := os.Lstat(r.work)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		return os.Remove(r.work)
	}
	if err := r.restoreStandbySignal(); err != nil {
		return err
	}
	for _, name := range []string{completeMarker, ownComplete} {
		if err := os.Remove(filepath.Join(r.work, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(safefile.SyncDirectory(r.work), safefile.RemoveEntries(r.work, anyName))
}

// restoreStandbySignal recreates standby.signal if an in-place crash recovery removed it and was killed, so that a
// manual start does not give a primary.
func (r *Rejoin) restoreStandbySignal() error {
	note := filepath.Join(r.work, standbyMarker)
	if _, err := os.Lstat(note); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if found, err := contentsOf(r.dir); err != nil || found < contentsDamaged {
		return err // the marker stays
	}
	if err := safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.dir, datadir.StandbySignalFile), ""); err != nil {
		return err
	}
	return errors.Join(os.Remove(note), safefile.SyncDirectory(r.work))
}
