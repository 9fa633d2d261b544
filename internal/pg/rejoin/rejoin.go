package rejoin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
)

// A rejoin makes new data for an instance that cannot follow its primary any more. It
// works in a directory beside the data directory, and that directory is there as long as
// the work is not done: a data directory beside which there is one is never started. So
// nothing has to be written into the data, of which pg_rewind removes whatever the
// primary does not have.
//
//	main                           the data directory
//	main.pgsqlms-rejoin/data       what becomes the data directory
//	main.pgsqlms-rejoin/whole      says that these can be started, and have only to be moved
//	main.pgsqlms-rejoin/elsewhere  says what of the data directory is not in it, see elsewhereNote
//	main.pgsqlms-rejoin/own        this node's own files of the data directory
//	main.pgsqlms-rejoin/standby    says that the data directory had a standby.signal, while it has none
//	main.pgsqlms-rejoin/old        the old data that are not to be kept, while they are removed
//	main.before-rejoin-TIME        what the data directory was
const (
	keptSuffix      = ".before-rejoin-"
	newData         = "data"
	oldData         = "old"
	completeMarker  = "whole"
	elsewhereMarker = "elsewhere"
	standbyMarker   = "standby"
	ownFiles        = pg.RejoinOwnFiles
	ownComplete     = "own.complete"
)

// A Rejoin is that work. All of it is done as the system user.
type Rejoin struct {
	data   *DataDir
	dir    string // the data directory itself
	work   string
	parent *os.File // locked
	ready  bool     // what is worked on are new data, and whole
	placed bool     // they have the data directory's name
	left   string   // where what could not be removed of the old data is

	// untouched is set if the data directory is where it was when Begin copied this node's own files from it, so that these are
	// no more than a copy.
	untouched bool
}

// ErrRejoining means that another rejoin is under way; see Lock for which.
var ErrRejoining = errors.New("another rejoin of this data directory, or of one beside it, is under way")

// Lock keeps other rejoins of the same data directory away, until Close or the end of this process, and those of others with
// the same parent directory: that is what is locked, since the data directory itself has other names in the meantime, or is not
// there, and a file for the lock others could make first. It changes nothing. Its errors wrap ErrRejoining, or tell why the
// directory in which the data directory is cannot be opened.
func (d *DataDir) Lock() (*Rejoin, error) {
	r := &Rejoin{data: d}
	err := d.asUser(func() (err error) {
		if r.dir, err = d.cfg.RealDataDir(); err != nil {
			return err
		}
		r.work = r.dir + pg.RejoinSuffix
		if r.parent, err = safefile.OpenDirectory(filepath.Dir(r.dir)); err != nil {
			return err
		}
		err = syscall.Flock(int(r.parent.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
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

// Close lets others in.
func (r *Rejoin) Close() { r.parent.Close() }

// Dir returns the directory in which it works. While that is there, the agent starts nothing.
func (r *Rejoin) Dir() string { return r.work }

// new returns the instance with the data that are being made.
func (r *Rejoin) new() *DataDir { return Of(r.data.db.Aside(filepath.Join(r.work, newData))) }

// checkNotRunning returns the guard of all that changes a directory in which PostgreSQL may run.
func (r *Rejoin) checkNotRunning() error {
	p, err := r.data.db.Processes()
	switch {
	case err != nil:
		return fmt.Errorf("it cannot be told whether PostgreSQL runs in %s: %w", r.dir, err)
	case p.Running():
		return fmt.Errorf("PostgreSQL runs in %s (postmaster %d, orphans %v), expected nothing of it: nothing was changed", r.dir, p.Postmaster, p.Orphans)
	}
	return nil
}

// checkMovable returns the guard of all that gives the directory another name, or removes it.
func (r *Rejoin) checkMovable() error {
	if err := r.checkNotRunning(); err != nil {
		return err
	}
	return r.checkNotMounted()
}

// Begin makes the directory, instead of one that was left behind, and puts this node's own files into it: whatever of the data
// directory's first level is not data. If a rejoin that was interrupted has left no data directory, or one that is not whole,
// it has left those files, and they stay. Something that runs on the data directory, or a directory that is nothing of
// PostgreSQL's, is an error, and nothing is changed. So is the end of ctx while those files are copied.
func (r *Rejoin) Begin(ctx context.Context) error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	return r.data.asUser(func() error {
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
			if err := r.removeWork(); err != nil {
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
	})
}

// keepOwn is Begin without a data directory, or with one that is not whole: only what was put
// aside before counts. What else there is, is half-done, or was being removed.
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

// Take makes the data directory itself what is worked on, and notes what of it lies
// elsewhere. From here on there is no data directory until Finish. Until something is
// changed in the data, whatever gives the work up moves them back: Discard, Abandon, or
// TakeBack of the next one.
func (r *Rejoin) Take() error {
	if err := r.checkMovable(); err != nil {
		return err
	}
	return r.data.asUser(func() error {
		if err := safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, elsewhereMarker), elsewhereNote(r.dir)); err != nil {
			return err
		}
		if err := r.markComplete(); err != nil {
			return err
		}
		return r.moveAway(filepath.Join(r.work, newData))
	})
}

// moveAway takes the data directory's name away from what has it.
func (r *Rejoin) moveAway(to string) error {
	err := r.rename(r.dir, to)
	if there, _ := isDirectory(r.dir); !there {
		r.untouched = false
	}
	return err
}

// markComplete notes that the data that are worked on are whole: they can be started as they are,
// and have only to be moved. The note is on disk before they are.
func (r *Rejoin) markComplete() error {
	return safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, completeMarker), "")
}

// unmarkComplete takes that note away, for good when it returns: before anything is changed in the
// data, or other ones are made.
func (r *Rejoin) unmarkComplete() error {
	err := os.Remove(filepath.Join(r.work, completeMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, safefile.SyncDirectory(r.work))
}

// TakeBack gives whole data the data directory's name, where a rejoin that was interrupted has left them without: before
// anything was changed in them, or when they had become the new ones. An empty directory in their place goes; anything else
// there that is no data is an error. It does nothing where there is a data directory, or nothing of that kind; and it makes
// standby.signal again where such a rejoin has left the data without.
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
		if err := os.Remove(r.dir); err != nil { // which removes no other one
			return err
		}
	}
	if err := r.rename(filepath.Join(r.work, newData), r.dir); err != nil {
		return err
	}
	r.placed = r.ready
	return r.unmarkComplete()
}

// Drop removes the data directory, for room. From here on there is none until Finish: its
// name is taken away first, so that half of it is never taken for a data directory.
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

// Abandon gives the work up, where there is a data directory as it was before, or data that have only to be moved back.
// Otherwise the directory stays, for it has this node's own files and says what has happened; then the result is true.
func (r *Rejoin) Abandon() (unfinished bool, err error) {
	if err := r.checkNotMounted(); err != nil {
		if _, missing := os.Lstat(r.work); errors.Is(missing, fs.ErrNotExist) {
			return false, nil // there is nothing to remove
		}
		return true, err
	}
	err = r.data.asUser(func() error {
		unfinished = true
		if err := r.takeBack(); err != nil {
			return err
		}
		found, err := contentsOf(r.dir)
		if err != nil || found == contentsNone || needsOwn(r.work, found) && !r.untouched {
			return err
		}
		unfinished = false
		return r.removeWork()
	})
	return unfinished, err
}

// Discard removes new data that came to nothing, for another attempt. The data directory
// itself, where nothing was changed in it since Take, is moved back instead.
func (r *Rejoin) Discard() error {
	return r.data.asUser(func() error {
		if err := r.takeBack(); err != nil {
			return err
		}
		return r.removeNew()
	})
}

// removeNew removes what is worked on.
func (r *Rejoin) removeNew() error {
	if err := r.unmarkComplete(); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(r.work, newData))
}

// Finish makes the new data this node's: with its own files, set up as a standby, in the
// data directory's place. What was there before is kept beside it, under the name that is
// returned, or removed; empty when there was nothing. What of it could not be removed is moved
// beside them, see Left: it keeps nobody from starting the new ones. After an error Placed
// says which data have the data directory's name, and what was to be kept is there if a name
// is returned.
func (r *Rejoin) Finish(keep bool, now time.Time) (kept string, err error) {
	if err := r.checkMovable(); err != nil {
		return "", err
	}
	fresh := r.new()
	err = r.data.asUser(func() error {
		own := filepath.Join(r.work, ownFiles)
		if err := removeEntries(fresh.cfg.DataDir, func(name string) bool { return isOwn(name) || isStartupFile(name) }); err != nil {
			return err
		}
		if err := copyEntries(context.Background(), own, fresh.cfg.DataDir, func(string) bool { return true }); err != nil {
			return err
		}
		if err := fresh.createSignal(); err != nil {
			return err
		}
		kept, err = r.exchange(keep, now)
		return err
	})
	return kept, err
}

// Placed reports whether Finish has given the new data the data directory's name.
func (r *Rejoin) Placed() bool { return r.placed }

// Left returns where what could not be removed of the old data is; usually empty.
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
	beside := r.dir + keptSuffix + now.UTC().Format("20060102T150405Z")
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
	err = r.removeWork() // and, with it, what is not to be kept
	if err == nil {
		return kept, nil
	}
	if there, _ := isDirectory(old); !there || r.rename(old, beside) != nil {
		return kept, err
	}
	r.left = beside
	return kept, r.removeWork()
}

// rename moves a directory, never onto another one, and makes that last.
func (r *Rejoin) rename(from, to string) error {
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("%s is there already, expected nothing of that name", to)
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(safefile.SyncDirectory(filepath.Dir(from)), safefile.SyncDirectory(filepath.Dir(to)))
}

// isDirectory reports whether there is one of that name; anything else there is an error.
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
