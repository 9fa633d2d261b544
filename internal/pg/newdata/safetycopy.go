package newdata

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// A safety copy is a copy of all data, taken before a rejoin in place changes them. It is a data directory that needs
// nothing outside itself, so starting it writes to none of the node's volumes:
//
//	main.pgsqlms-rejoin/way-back                    the name of the copy, until the rejoin is finished
//	main.before-rejoin-TIME                         the copy; it is complete when it has global/pg_control
//	main.before-rejoin-TIME/pgsqlms-tablespaces/OID the tablespaces, to which relative links in pg_tblspc lead
//	main.before-rejoin-TIME/pgsqlms-way-back        see safetyCopyNote
//
// Copying only what pg_rewind will change would not do: it also removes and truncates what the primary drops in the
// meantime.
const (
	safetyCopyPointer = "way-back"
	safetyCopyFile    = "pgsqlms-way-back"
	copiedSpaces      = "pgsqlms-tablespaces"
)

// safetyCopyNote says when a copy is no longer needed, and what stays of it then.
type safetyCopyNote struct {
	Name string       `json:"name"` // of the copy; a directory that somebody has renamed or copied is no safety copy
	Fork wal.Position `json:"fork"` // up to where its WAL is the cluster's
	Keep WALSelection `json:"keep"`
}

// safetyCopyOf returns the copy that the rejoin of the data directory dir has begun; empty if there is none.
func safetyCopyOf(dir string) string {
	text, _ := safefile.Read(filepath.Join(dir+datadir.RejoinSuffix, safetyCopyPointer), safefile.MaxSmall)
	if name := string(text); strings.HasPrefix(name, filepath.Base(dir)+keptSuffix) && !strings.Contains(name, "/") {
		return filepath.Join(filepath.Dir(dir), name)
	}
	return ""
}

// completeSafetyCopy is safetyCopyOf for a copy that is complete.
func completeSafetyCopy(dir string) string {
	if back := safetyCopyOf(dir); back != "" && hasData(back) {
		return back
	}
	return ""
}

// SafetyCopy returns this rejoin's complete copy; empty if there is none.
func (p *InPlace) SafetyCopy() (back string) {
	_ = p.r.data.asUser(func() error { back = completeSafetyCopy(p.r.dir); return nil })
	return back
}

// Changed reports whether a rejoin has begun to change the data.
func (p *InPlace) Changed() bool { return p.r.data.changedInPlace() != "" }

// KeepSafetyCopy durably copies the data, after Begin. fork and keep are for ReleaseSafetyCopies. It reports the bytes
// copied so far.
func (p *InPlace) KeepSafetyCopy(
	ctx context.Context, now time.Time, fork wal.Position, keep WALSelection, told func(done uint64),
) error {
	r := p.r
	if err := p.checkSafe(); err != nil {
		return err
	}
	back := r.keptPath(now)
	note, err := json.Marshal(safetyCopyNote{Name: filepath.Base(back), Fork: fork, Keep: keep})
	if err != nil {
		return err
	}
	err = r.data.asUser(func() error {
		if _, changed := readNote(r.work); changed {
			return errHalfChanged(r.dir)
		}
		if _, err := os.Lstat(back); err == nil {
			return fmt.Errorf("%s is there already, expected nothing of that name", back)
		}
		return safefile.Replace(filepath.Join(r.work, safetyCopyPointer), filepath.Base(back), 0o600)
	})
	if err == nil {
		err = r.data.makeBeside(r.dir, back)
	}
	if err != nil {
		return err
	}
	c := copier{ctx: ctx, sync: true, progress: told}
	return r.data.asUser(func() error {
		if err := safefile.Replace(filepath.Join(back, safetyCopyFile), string(note)+"\n", 0o600); err != nil {
			return err
		}
		return c.gather(r.dir, back)
	})
}

// gather copies a data directory from all its volumes into one directory.
func (c *copier) gather(dir, back string) error {
	spaces := linkedTablespaces(dir)
	if err := c.dataFiles(dir, back, func(name string) bool { return name != "postmaster.pid" }, spaces); err != nil {
		return err
	}
	for oid, space := range spaces {
		if err := c.into(space, filepath.Join(back, copiedSpaces, oid), anyName); err != nil {
			return err
		}
		if err := os.Symlink(filepath.Join("..", copiedSpaces, oid),
			filepath.Join(back, tablespaceDir, oid)); err != nil {
			return err
		}
	}
	return c.complete(dir, back)
}

// scatter is the reverse of gather, without the node's own files. places has the directories of the tablespaces.
func (c *copier) scatter(back, dir string, places Tablespaces) error {
	spaces := linkedTablespaces(back)
	if err := c.dataFiles(back, dir, func(name string) bool { return !isOwn(name) }, spaces); err != nil {
		return err
	}
	for oid, space := range spaces {
		if places[oid] == "" {
			return fmt.Errorf("the place of the tablespace in %s is not known", space)
		}
		if err := c.into(space, places[oid], anyName); err != nil {
			return err
		}
		if err := os.Symlink(places[oid], filepath.Join(dir, tablespaceDir, oid)); err != nil {
			return err
		}
	}
	return c.complete(back, dir)
}

// dataFiles copies the matching entries of a data directory and all of pg_wal, without pg_control and the links of the
// tablespaces.
func (c *copier) dataFiles(from, to string, fits func(name string) bool, spaces Tablespaces) error {
	apart := map[string]func(string) bool{
		walDir:        anyName,
		"global":      func(name string) bool { return name != filepath.Base(datadir.ControlFile) },
		tablespaceDir: func(name string) bool { return spaces[name] == "" },
	}
	for name, fits := range apart {
		if err := c.into(filepath.Join(from, name), filepath.Join(to, name), fits); err != nil {
			return err
		}
	}
	return c.into(from, to, func(name string) bool {
		return apart[name] == nil && name != safetyCopyFile && name != copiedSpaces && fits(name)
	})
}

// complete copies pg_control when all else is on disk, so that PostgreSQL refuses an interrupted copy.
func (c *copier) complete(from, to string) error {
	err := errors.Join(safefile.SyncDirectory(filepath.Join(to, tablespaceDir)),
		ignoreNotExist(safefile.SyncDirectory(filepath.Join(to, copiedSpaces))))
	if err == nil {
		err = c.copy(filepath.Join(from, datadir.ControlFile), filepath.Join(to, datadir.ControlFile))
	}
	if err != nil {
		return err
	}
	return safefile.SyncDirectory(filepath.Join(to, "global"))
}

// into copies the matching entries of one directory into another, which it creates if necessary. Both may be links, and
// a volume's lost+found stays where it is.
func (c *copier) into(from, to string, fits func(name string) bool) error {
	names, err := safefile.ListNames(from)
	if err == nil {
		err = os.MkdirAll(to, 0o700)
	}
	for _, name := range names {
		if err == nil && name != lostAndFound && fits(name) {
			err = c.copy(filepath.Join(from, name), filepath.Join(to, name))
		}
	}
	if err != nil {
		return err
	}
	return safefile.SyncDirectory(to)
}

// PutBack replaces half-changed data by the safety copy, and reports whether it did. It needs no primary, and does
// nothing for other data, or without a complete copy. It can be interrupted and repeated. Abandon follows it.
func (p *InPlace) PutBack(ctx context.Context) (done bool, err error) {
	r := p.r
	var note inPlaceNote
	changed, back := false, p.SafetyCopy()
	if err := r.data.asUser(func() error {
		note, changed = readNote(r.work)
		return nil
	}); err != nil || back == "" || !changed || note.Filled {
		return false, err
	}
	prefix, err := p.tablespacePrefix(ctx)
	mounted, mountsErr := r.data.mounts()
	if err := errors.Join(err, mountsErr, p.checkSafe()); err != nil {
		return false, err
	}
	err = r.data.asUser(func() error {
		if err := p.checkVolumes(mounted); err != nil {
			return err
		}
		p.tablespaces = note.Tablespaces
		if err := p.empty(prefix); err != nil {
			return err
		}
		if err := (&copier{ctx: ctx, sync: true}).scatter(back, r.dir, p.tablespaces); err != nil {
			return err
		}
		return p.restoreOwn()
	})
	return err == nil, err
}

// dropSafetyCopy removes the copy of a rejoin that has not changed the data, or has put them back.
func (r *Rejoin) dropSafetyCopy() error {
	var back string
	err := r.data.asUser(func() error {
		if _, changed := readNote(r.work); changed || !hasData(r.dir) {
			return nil
		}
		if back = safetyCopyOf(r.dir); back == "" {
			return nil
		}
		return removeControlFile(back)
	})
	if err != nil || back == "" {
		return err
	}
	if err := r.checkNoMountIn(back); err != nil {
		return err
	}
	return r.data.removeBeside(r.dir, back)
}

// ReleaseSafetyCopies cuts the copies down to their diverged WAL, and removes those that have none. Call it only when
// this node is consistent on the given history. A copy whose fork that history lacks has WAL that this node has not,
// and stays. So does one in which PostgreSQL was started. For each released copy, the result says whether WAL is left
// of it.
func (d *DataDir) ReleaseSafetyCopies(history wal.History) (hasWAL map[string]bool, err error) {
	all, err := d.OldData()
	mounted, mountsErr := d.mounts()
	if err := errors.Join(err, mountsErr); err != nil {
		return nil, err
	}
	hasWAL = map[string]bool{}
	for _, back := range all {
		var released, left bool
		err := d.asUser(func() (err error) {
			note, is := readSafetyCopyNote(back)
			if released = is && (note.Fork.IsZero() || history.Contains(note.Fork)) &&
				len(within(mounted, back)) == 0; released {
				left, err = cutDown(back, note.Keep)
			}
			return err
		})
		if err == nil && released && !left {
			err = d.RemoveOldData(back)
		}
		if err != nil {
			return hasWAL, err
		}
		if released {
			hasWAL[back] = left
		}
	}
	return hasWAL, nil
}

// HasSafetyCopy reports whether a copy waits for ReleaseSafetyCopies.
func (d *DataDir) HasSafetyCopy() (has bool) {
	all, _ := d.OldData()
	_ = d.asUser(func() error {
		has = slices.ContainsFunc(all, func(back string) bool { _, is := readSafetyCopyNote(back); return is })
		return nil
	})
	return has
}

// readSafetyCopyNote returns the note of a directory, and whether that is a safety copy which nobody uses.
func readSafetyCopyNote(back string) (note safetyCopyNote, is bool) {
	text, err := safefile.Read(filepath.Join(back, safetyCopyFile), safefile.MaxLarge)
	_, running := os.Lstat(filepath.Join(back, "postmaster.pid"))
	return note, err == nil && json.Unmarshal(text, &note) == nil && note.Name == filepath.Base(back) &&
		errors.Is(running, fs.ErrNotExist)
}

// cutDown removes all of a copy but the selected WAL, and reports whether there is any. The note goes last, so that it
// can be repeated.
func cutDown(back string, keep WALSelection) (hasWAL bool, err error) {
	log := filepath.Join(back, walDir)
	names, err := keep.namesIn(context.Background(), log)
	if err == nil {
		err = removeControlFile(back)
	}
	if err == nil {
		err = ignoreNotExist(safefile.RemoveEntries(log, func(name string) bool {
			return !names[name] && !isHistoryFile(name)
		}))
	}
	if err == nil {
		err = safefile.RemoveEntries(back, func(name string) bool { return name != walDir && name != safetyCopyFile })
	}
	if err != nil || len(names) == 0 {
		return false, err
	}
	return true, safefile.RemoveDurably(filepath.Join(back, safetyCopyFile))
}
