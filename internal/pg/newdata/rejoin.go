package newdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// A rejoin creates new data for an instance that can no longer follow its primary. It
// works in a directory beside the data directory, and that directory is there as long as
// the work is not done: a data directory beside which there is one is never started. So
// nothing has to be written into the data, of which pg_rewind removes whatever the
// primary does not have.
//
//	main                           the data directory
//	main.pgsqlms-rejoin/data       what becomes the data directory
//	main.pgsqlms-rejoin/whole      marks them as complete: they only need to be moved
//	main.pgsqlms-rejoin/elsewhere  lists what is stored outside the data directory, see elsewhereNote
//	main.pgsqlms-rejoin/own        this node's own files of the data directory
//	main.pgsqlms-rejoin/standby    marks that standby.signal was removed and must be recreated
//	main.pgsqlms-rejoin/old        the old data that are not to be kept, while they are removed
//	main.before-rejoin-TIME        the old data, if they are kept
const (
	keptSuffix      = ".before-rejoin-"
	newData         = "data"
	oldData         = "old"
	completeMarker  = "whole"
	elsewhereMarker = "elsewhere"
	standbyMarker   = "standby"
	ownFiles        = datadir.RejoinOwnFiles
	ownComplete     = "own.complete"
)

// Rejoin is one rejoin in progress. Everything is done as the system user.
type Rejoin struct {
	data   *DataDir
	dir    string // the data directory itself
	work   string
	parent *os.File // the locked parent directory
	ready  bool     // the work directory holds complete new data
	placed bool     // the new data are in the data directory's place
	left   string   // where old data are that could not be removed

	// untouched is set while the data directory is still where Begin copied the node's own files from, so that those
	// are only a copy.
	untouched bool
}

// ErrRejoining means that another rejoin is under way; see Lock for which.
var ErrRejoining = errors.New("another rejoin of this data directory, or of one beside it, is under way")

// Lock starts a Rejoin and excludes others until Close or the end of this process. It changes nothing. It locks the
// parent directory, which also excludes rejoins of neighbouring data directories: the data directory itself is renamed
// or missing at times, and somebody else could create a lock file first. Its errors wrap ErrRejoining, or say why the
// parent cannot be opened.
func (d *DataDir) Lock() (*Rejoin, error) {
	r := &Rejoin{data: d}
	err := d.asUser(func() (err error) {
		if r.dir, err = d.cfg.RealDataDir(); err != nil {
			return err
		}
		r.work = r.dir + datadir.RejoinSuffix
		if r.parent, err = safefile.OpenDirectory(filepath.Dir(r.dir)); err != nil {
			return err
		}
		err = runner.TryLockFile(r.parent)
		if runner.IsLocked(err) {
			err = fmt.Errorf("%w: %s is locked", ErrRejoining, filepath.Dir(r.dir))
		}
		if err != nil {
			r.parent.Close()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Close releases the lock.
func (r *Rejoin) Close() { r.parent.Close() }

// Dir returns the work directory. While it exists, the agent does not start the instance.
func (r *Rejoin) Dir() string { return r.work }

// new returns the new data in the work directory.
func (r *Rejoin) new() *DataDir { return Of(r.data.db.WithDataDir(filepath.Join(r.work, newData))) }

// checkNotRunning returns an error if PostgreSQL runs, or may run, in the data directory. It guards every change to it.
func (r *Rejoin) checkNotRunning() error {
	p, err := r.data.db.Processes()
	switch {
	case err != nil:
		return fmt.Errorf("it cannot be told whether PostgreSQL runs in %s: %w", r.dir, err)
	case p.Running():
		return fmt.Errorf(
			"PostgreSQL runs in %s (postmaster %d, orphans %v), expected nothing of it: nothing was changed", r.dir,
			p.Postmaster, p.Orphans)
	}
	return nil
}

// checkMovable returns an error unless the data directory can be renamed or removed: nothing runs and nothing is
// mounted there.
func (r *Rejoin) checkMovable() error {
	if err := r.checkNotRunning(); err != nil {
		return err
	}
	if r.data.changedInPlace() != "" {
		return errHalfChanged(r.dir)
	}
	return r.checkNotMounted()
}

// Begin creates the work directory, replacing a leftover one, and copies the node's own files into it: every top-level
// entry that is not data. If an interrupted rejoin left no data directory or an incomplete one, the copies it made are
// kept. It fails without changing anything if PostgreSQL runs, if the directory is not PostgreSQL's, or if ctx ends
// during the copy.
func (r *Rejoin) Begin(ctx context.Context) error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	if err := r.dropSafetyCopy(); err != nil {
		return err
	}
	return r.data.asUser(func() error { return r.saveOwn(ctx) })
}

// saveOwn does the work of Begin. It runs as the system user.
func (r *Rejoin) saveOwn(ctx context.Context) error {
	if err := r.takeBack(); err != nil {
		return err
	}
	found, err := contentsOf(r.dir)
	if err == nil && found == contentsForeign {
		err = fmt.Errorf("%s %s; nothing was changed", r.dir, notADataDir)
	}
	if err != nil {
		return err
	}
	own, again := filepath.Join(r.work, ownFiles), needsOwn(r.work, found)
	if !again {
		if err := r.emptyWork(); err != nil {
			return err
		}
	}
	if err := os.Mkdir(r.work, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if again {
		return r.keepOwn(own)
	}
	if err := os.Mkdir(own, 0o700); err != nil {
		return err
	}
	if err := copyEntries(ctx, r.dir, own, isOwn); err != nil {
		return fmt.Errorf("this node's own files of %s cannot be put aside: %w", r.dir, err)
	}
	r.untouched = true
	return safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, ownComplete), "")
}

// keepOwn is Begin for a missing or incomplete data directory: it keeps only the own files saved earlier. Everything
// else in the work directory is unfinished or was being removed.
func (r *Rejoin) keepOwn(own string) error {
	if err := r.removeNew(); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(r.work, oldData)); err != nil {
		return err
	}
	if hasOwn(r.work) {
		return nil
	}
	if err := os.RemoveAll(own); err != nil {
		return err
	}
	return os.Mkdir(own, 0o700)
}

// Take moves the data directory into the work directory, to be changed in place, and records what it keeps elsewhere.
// From here on there is no data directory until Finish. As long as the data are unchanged, Discard, Abandon or the next
// rejoin's TakeBack move them back.
func (r *Rejoin) Take() error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	return r.data.asUser(func() error {
		if err := safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, elsewhereMarker),
			elsewhereNote(r.dir)); err != nil {
			return err
		}
		if err := r.markComplete(); err != nil {
			return err
		}
		return r.moveAway(filepath.Join(r.work, newData))
	})
}

// moveAway renames the data directory to another path.
func (r *Rejoin) moveAway(to string) error {
	err := r.rename(r.dir, to)
	if there, _ := isDirectory(r.dir); !there {
		r.untouched = false
	}
	return err
}

// markComplete records that the data in the work directory are complete: they can be started as they are and only need
// to be moved. The marker is on disk before the data are moved there.
func (r *Rejoin) markComplete() error {
	return safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, completeMarker), "")
}

// unmarkComplete durably removes that marker. Call it before changing or replacing the data.
func (r *Rejoin) unmarkComplete() error {
	return safefile.RemoveDurably(filepath.Join(r.work, completeMarker))
}

// TakeBack moves complete data that an interrupted rejoin left in the work directory to the data directory's place:
// either unchanged old data or finished new ones. An empty directory there is removed; anything else that is not data
// is an error. It moves nothing if there is a data directory or no complete data. It also recreates standby.signal if
// such a rejoin removed it.
func (r *Rejoin) TakeBack() error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	return r.data.asUser(func() error { return errors.Join(r.takeBack(), r.restoreStandbySignal()) })
}

func (r *Rejoin) takeBack() error {
	if r.untouched || !isMarkedComplete(r.work) {
		return nil
	}
	switch found, err := contentsOf(r.dir); {
	case err != nil:
		return err
	case found == contentsComplete:
		return nil
	case found != contentsNone && found != contentsEmpty:
		return errContested(r.dir, r.work)
	case found == contentsEmpty:
		if err := os.Remove(r.dir); err != nil { // removes only an empty directory
			return err
		}
	}
	if err := r.rename(filepath.Join(r.work, newData), r.dir); err != nil {
		return err
	}
	r.placed = r.ready
	return r.unmarkComplete()
}

// Drop removes the data directory to free space. From here on there is none until Finish. It is renamed first, so that
// half of it is never taken for a data directory.
func (r *Rejoin) Drop() error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	return r.data.asUser(func() error {
		there, err := isDirectory(r.dir)
		if err != nil || !there {
			return err
		}
		old := filepath.Join(r.work, oldData)
		if err := r.moveAway(old); err != nil {
			return err
		}
		return os.RemoveAll(old)
	})
}

// Abandon gives the rejoin up and removes the work directory, if the data directory is as before or can be moved back.
// Otherwise the work directory stays, because it has the node's own files and records what happened, and unfinished is
// true.
func (r *Rejoin) Abandon() (unfinished bool, err error) {
	if err := r.checkNotMounted(); err != nil {
		if _, missing := os.Lstat(r.work); errors.Is(missing, fs.ErrNotExist) {
			return false, nil // there is nothing to remove
		}
		return true, err
	}
	if err := r.dropSafetyCopy(); err != nil {
		return true, err
	}
	err = r.data.asUser(func() (err error) {
		if unfinished, err = r.needsWork(); unfinished {
			return err
		}
		return r.removeWork()
	})
	return unfinished, err
}

// needsWork moves complete data back, and reports whether the data directory still depends on the work directory.
func (r *Rejoin) needsWork() (bool, error) {
	if _, changed := readNote(r.work); changed {
		return true, nil
	}
	if err := r.takeBack(); err != nil {
		return true, err
	}
	found, err := contentsOf(r.dir)
	return err != nil || found == contentsNone || needsOwn(r.work, found) && !r.untouched, err
}

// Discard removes failed new data, for another attempt. Data unchanged since Take are moved back instead.
func (r *Rejoin) Discard() error {
	return r.data.asUser(func() error {
		if err := r.takeBack(); err != nil {
			return err
		}
		return r.removeNew()
	})
}

// removeNew removes the data in the work directory.
func (r *Rejoin) removeNew() error {
	if err := r.unmarkComplete(); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(r.work, newData))
}

// Finish adds the node's own files and standby.signal to the new data and moves them to the data directory's place. The
// old data are removed, or with keep are moved to the returned path, which is empty if there were none. Old data that
// cannot be removed are moved beside the data directory, see Left, so that they do not block a start. After an error,
// Placed says which data are in place, and a returned path holds the kept data.
func (r *Rejoin) Finish(keep bool, now time.Time) (kept string, err error) {
	if err := r.checkMovable(); err != nil {
		return "", err
	}
	err = r.data.asUser(func() error {
		if err := r.putOwnInto(r.new()); err != nil {
			return err
		}
		kept, err = r.exchange(keep, now)
		return err
	})
	return kept, err
}

// putOwnInto replaces the primary's own files in new data by this node's, and creates standby.signal.
func (r *Rejoin) putOwnInto(fresh *DataDir) error {
	if err := safefile.RemoveEntries(fresh.cfg.DataDir, func(name string) bool {
		return isOwn(name) || isStartupFile(name)
	}); err != nil {
		return err
	}
	if err := copyEntries(context.Background(), filepath.Join(r.work, ownFiles), fresh.cfg.DataDir,
		anyName); err != nil {
		return err
	}
	return fresh.createSignal()
}

// keptPath returns the path beside the data directory for what is kept of the old data.
func (r *Rejoin) keptPath(now time.Time) string {
	return r.dir + keptSuffix + now.UTC().Format("20060102T150405Z")
}

// Placed reports whether Finish has moved the new data into place.
func (r *Rejoin) Placed() bool { return r.placed }

// Left returns the path of old data that could not be removed; usually empty.
func (r *Rejoin) Left() string { return r.left }

func (r *Rejoin) exchange(keep bool, now time.Time) (kept string, err error) {
	found, err := contentsOf(r.dir)
	if err == nil && found == contentsForeign {
		err = fmt.Errorf("%s %s", r.dir, notADataDir)
	}
	if err != nil {
		return "", err
	}
	if err := r.markComplete(); err != nil {
		return "", err
	}
	r.ready = true
	old := filepath.Join(r.work, oldData)
	beside := r.keptPath(now)
	switch {
	case found == contentsNone, found == contentsEmpty: // which takeBack removes
		r.untouched = false
	case keep:
		if err := r.moveAway(beside); err != nil {
			return "", err
		}
		kept = beside
	default:
		if err := r.moveAway(old); err != nil {
			return "", err
		}
	}
	if err := r.takeBack(); err != nil {
		return kept, err
	}
	err = r.removeWork() // including the old data that are not kept
	if err == nil {
		return kept, nil
	}
	if there, _ := isDirectory(old); !there || r.rename(old, beside) != nil {
		return kept, err
	}
	r.left = beside
	return kept, r.removeWork()
}

// rename moves a directory durably, and never onto an existing one.
func (r *Rejoin) rename(from, to string) error {
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("%s is there already, expected nothing of that name", to)
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(safefile.SyncDirectory(filepath.Dir(from)), safefile.SyncDirectory(filepath.Dir(to)))
}

// isDirectory reports whether path is a directory. Any other kind of file is an error.
func isDirectory(path string) (bool, error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !info.IsDir():
		return false, fmt.Errorf("%s is %s, expected a directory", path, safefile.Kind(info.Mode()))
	}
	return true, nil
}
