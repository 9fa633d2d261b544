package newdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
)

// InPlace is a rejoin that changes the data directory where it is, so that mount points and links stay. It has the same
// work directory beside the data, because pg_rewind removes from them whatever the primary lacks:
//
//	main.pgsqlms-rejoin/own         this node's own files, which pg_rewind replaces
//	main.pgsqlms-rejoin/pg_wal      the WAL that only this node has
//	main.pgsqlms-rejoin/volumes     the mount points of the data, see VolumesFile
//	main.pgsqlms-rejoin/in-place    the data are being changed, see inPlaceNote
//	main.pgsqlms-rejoin/way-back    names a copy of all data, if there is one; see KeepWayBack
//	main.before-rejoin-TIME/pg_wal  that WAL, once the rejoin is done
//
// The order is Begin, then Rewind or Clone, then Finish. After an error, call Abandon.
type InPlace struct {
	r           *Rejoin
	tablespaces Tablespaces // this node's directories
}

// InPlace returns the rejoin that works in the data directory itself.
func (r *Rejoin) InPlace() *InPlace { return &InPlace{r: r} }

// Begin saves the node's own files and the selected WAL, and checks that each of the primary's tablespaces has a place.
// It changes no data. After an interrupted rejoin that has changed them, what that one has saved stays.
func (p *InPlace) Begin(ctx context.Context, save WALSelection, primary Tablespaces) error {
	r := p.r
	prefix, err := p.prefixIfSafe(ctx)
	if err != nil {
		return err
	}
	mounted, err := r.data.mounts()
	if err != nil {
		return err
	}
	if err := r.dropSafetyCopy(); err != nil {
		return err
	}
	if err := r.data.makeBeside(r.dir, r.work); err != nil {
		return err
	}
	return r.data.asUser(func() (err error) {
		note, changed := readNote(r.work)
		if changed {
			err = p.checkVolumes(mounted)
		} else {
			note.Tablespaces, err = p.save(ctx, save)
		}
		if err != nil {
			return err
		}
		if p.tablespaces, err = placeTablespaces(r.dir, note.Tablespaces, primary, prefix); err != nil {
			return err
		}
		return p.noteVolumes(mounted)
	})
}

// checkSafe returns an error if PostgreSQL runs, or something is mounted in the work directory.
func (p *InPlace) checkSafe() error {
	if err := p.r.checkNotRunning(); err != nil {
		return err
	}
	return p.r.checkNoMountIn(p.r.work)
}

// prefixIfSafe returns tablespacePrefix, unless checkSafe objects.
func (p *InPlace) prefixIfSafe(ctx context.Context) (string, error) {
	if err := p.checkSafe(); err != nil {
		return "", err
	}
	return p.tablespacePrefix(ctx)
}

// save fills the work directory, and returns this node's tablespaces. It runs as the system user.
func (p *InPlace) save(ctx context.Context, selected WALSelection) (Tablespaces, error) {
	r := p.r
	if link := nestedLink(r.dir, linkedTablespaces(r.dir)); link != "" {
		return nil,
			fmt.Errorf("%s leads into the data directory, expected a place outside of it; nothing was changed", link)
	}
	if other := foreignInWAL(r.dir); other != "" {
		return nil, fmt.Errorf("%s would be removed, expected only WAL there; nothing was changed", other)
	}
	p.tablespaces = takenTablespaces(r.work)
	if err := r.saveOwn(ctx); err != nil {
		return nil, err
	}
	if err := os.Mkdir(r.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if err := selected.save(ctx, r.dir, filepath.Join(r.work, walDir)); err != nil {
		return nil, fmt.Errorf("the WAL that only this node has cannot be saved: %w", err)
	}
	if found, _ := contentsOf(r.dir); found == contentsEmpty && len(p.tablespaces) > 0 {
		return p.tablespaces, p.note(false) // nothing else names them now
	}
	return linkedTablespaces(r.dir), nil
}

// Rewind runs pg_rewind on the data directory, which must be shut down. Its errors are those of Rejoin.Rewind. If
// pg_rewind fails before its first change, the data are as they were; otherwise only Clone can repair them.
func (p *InPlace) Rewind(ctx context.Context, c pg.Conninfo, stall time.Duration, told Progress) error {
	r := p.r
	if err := p.checkSafe(); err != nil {
		return err
	}
	err := r.data.asUser(func() error {
		if _, changed := readNote(r.work); changed {
			return errHalfChanged(r.dir)
		}
		if space := sharedTablespace(linkedTablespaces(r.dir)); space != "" {
			return fmt.Errorf("%s has more than this instance's tablespace, and pg_rewind would remove the rest", space)
		}
		return p.note(false)
	})
	if err != nil {
		return err
	}
	changed := false
	if err = r.data.asUser(func() error { return removeUnwritable(r.dir) }); err == nil {
		changed, err = r.rewind(ctx, r.dir, c, stall, told)
	}
	return errors.Join(err, r.data.asUser(func() error {
		switch {
		case err == nil:
			return p.note(true)
		case changed:
			return removeControlFile(r.dir)
		}
		return p.restoreOwn()
	}))
}

// removeUnwritable removes those of the node's own files that would make pg_rewind fail: it writes the primary's over
// them, and sees the primary's links as files. It replaces the configuration by plain copies, since pg_rewind reads
// restore_command from it.
func removeUnwritable(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch isTop := filepath.Dir(path) == dir; {
		case err != nil:
			return err
		case isTop && !isOwn(entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case isTop && !isOwn(entry.Name()), entry.IsDir(), entry.Type().IsRegular() && isWritable(path):
			return nil
		case strings.HasSuffix(path, ".conf"):
			if text, err := safefile.Read(safefile.Resolve(path), safefile.MaxLarge); err == nil {
				return errors.Join(os.Remove(path), safefile.CreateOnce(dir, path, string(text)))
			}
		}
		return os.Remove(path)
	})
}

// removeControlFile makes sure that PostgreSQL refuses half-changed data, also if somebody starts it by hand.
func removeControlFile(dir string) error {
	return safefile.RemoveDurably(filepath.Join(dir, datadir.ControlFile))
}

// restoreOwn puts the node's own files and standby.signal into complete data, and ends the change. It runs as the
// system user.
func (p *InPlace) restoreOwn() error {
	r := p.r
	if err := r.putOwnInto(Of(r.data.db.WithDataDir(r.dir))); err != nil {
		return err
	}
	return removeNote(r.work)
}

// Finish puts the node's own files back, and removes the work directory. It returns the directory beside the data that
// has the saved WAL, which is the safety copy if there is one; empty if there is neither.
func (p *InPlace) Finish(now time.Time) (kept string, err error) {
	r := p.r
	if err := p.checkSafe(); err != nil {
		return "", err
	}
	var filled, hasWAL bool
	err = r.data.asUser(func() (err error) {
		note, _ := readNote(r.work)
		filled = note.Filled && hasData(r.dir) // their volume may not be mounted
		hasWAL, err = isDirectory(filepath.Join(r.work, walDir))
		return err
	})
	if err == nil && !filled {
		err = fmt.Errorf("%s has no new data", r.dir)
	}
	if back := p.SafetyCopy(); err == nil && back != "" { // from here on only ReleaseWayBacks touches it
		kept, err = back, r.data.asUser(func() error {
			if err := os.RemoveAll(filepath.Join(r.work, walDir)); err != nil { // the copy has it, too
				return err
			}
			return safefile.RemoveDurably(filepath.Join(r.work, safetyCopyPointer))
		})
	} else if err == nil && hasWAL {
		kept, err = p.keepWAL(now)
	}
	if err == nil {
		err = r.data.asUser(p.restoreOwn)
	}
	if err != nil {
		return kept, err
	}
	r.placed = true
	return kept, p.removeWork()
}

func (p *InPlace) keepWAL(now time.Time) (kept string, err error) {
	r := p.r
	kept = r.keptPath(now)
	if err := r.data.makeBeside(r.dir, kept); err != nil {
		return "", err
	}
	if err := r.data.asUser(func() error {
		return r.rename(filepath.Join(r.work, walDir), filepath.Join(kept, walDir))
	}); err != nil {
		return "", err
	}
	return kept, nil
}

// Abandon gives the rejoin up, and removes the work directory if the data are complete and have the node's own files.
// Otherwise unfinished is true.
func (p *InPlace) Abandon() (unfinished bool, err error) {
	r := p.r
	if err := r.checkNoMountIn(r.work); err != nil {
		return true, err
	}
	err = r.data.asUser(func() (err error) {
		unfinished, err = r.needsWork()
		return err
	})
	if unfinished || err != nil {
		return true, err
	}
	return false, p.removeWork()
}

func (p *InPlace) removeWork() error {
	if err := p.r.dropSafetyCopy(); err != nil {
		return err
	}
	if err := p.r.data.asUser(p.r.emptyWork); err != nil {
		return err
	}
	return p.r.data.removeBeside(p.r.dir, p.r.work)
}
