package unlogged

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// Keep prepares a stopped instance for a start as a standby. If it was shut down cleanly as a primary, the files of its
// unlogged relations get a second name. Keep reports whether the server needs the Hook, for those files or for those of
// an earlier start.
func Keep(ctx context.Context, i *pg.Instance) (needsHook bool, err error) {
	found, err := scanInstance(ctx, i)
	if err != nil {
		return false, err
	}
	if !slices.ContainsFunc(found, func(d database) bool { return len(d.files) > 0 }) { // as on every standby
		return keptEarlier(i)
	}
	if err := CheckVersion(i); err != nil {
		return false, err
	}
	control, err := i.Control(ctx)
	if err != nil {
		return false, err
	}
	if control.State != datadir.StateShutDown {
		// a crashed primary, or a standby that ended before it had deleted them all
		return keptEarlier(i)
	}
	if err := Discard(ctx, i); err != nil {
		return false, err
	}
	err = runner.AsUser(i.Config().User, func() error { return link(ctx, i.Config().DataDir, control, found) })
	return err == nil, err
}

// CheckVersion returns walfile.ErrNewerVersion for an instance whose files are not kept, because their format may have
// changed.
func CheckVersion(i *pg.Instance) error {
	major, err := i.Version()
	if err != nil {
		return err
	}
	return walfile.CheckMajor(major)
}

// keptEarlier reports whether the files of an earlier start are still of use. What a failed promotion has left is of
// none.
func keptEarlier(i *pg.Instance) (bool, error) {
	kept, err := Look(i)
	if kept.Moving {
		c := i.Config()
		return false, runner.AsUser(c.User, func() error { return os.Remove(filepath.Join(c.DataDir, movingFile)) })
	}
	return kept.Usable(), err
}

// link gives the files their second names, and writes the note when all of them are on disk.
func link(ctx context.Context, dataDir string, control datadir.ControlData, found []database) error {
	if err := control.CheckSegmentSize(); err != nil {
		return err
	}
	log := walfile.Dir{
		Path: filepath.Join(dataDir, "pg_wal"), Segment: control.Segment, History: wal.History{
			Timeline: control.Timeline,
		},
	}
	end, err := log.RecordEnd(ctx, control.Checkpoint)
	if err != nil {
		return fmt.Errorf("the shutdown checkpoint at %s cannot be read: %w", control.Checkpoint, err)
	}
	if err := makeDir(filepath.Join(dataDir, markDir)); err != nil {
		return err
	}
	n := note{Timeline: uint32(control.Timeline), End: uint64(end), Checksums: control.Checksums}
	for _, d := range found {
		if err := d.link(ctx); err != nil {
			return err
		}
		n.Files += len(d.files)
	}
	if err := keepFromPrewarm(dataDir, found); err != nil {
		return err
	}
	return n.write(dataDir)
}

func (d database) link(ctx context.Context) error {
	kept := filepath.Join(d.dir, keptDir)
	if err := errors.Join(os.RemoveAll(kept), makeDir(kept)); err != nil {
		return err
	}
	for _, name := range d.files {
		if err := errors.Join(os.Link(filepath.Join(d.dir, name), filepath.Join(kept, name)), ctx.Err()); err != nil {
			return err
		}
	}
	return safefile.SyncDirectory(kept)
}

// makeDir durably creates a directory with the mode of its parent, so that a backup user of the group is not locked
// out.
func makeDir(dir string) error {
	parent, err := os.Stat(filepath.Dir(dir))
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, parent.Mode().Perm()); err != nil {
		return err
	}
	return safefile.SyncDirectory(filepath.Dir(dir))
}

// Discard deletes the kept files. From its first step on, no promotion moves any back. It ends between two files when
// ctx does, and the next call deletes the rest. It must not run while they are moved back.
func Discard(ctx context.Context, i *pg.Instance) error {
	c := i.Config()
	if err := runner.AsUser(c.User, func() error {
		return safefile.RemoveDurably(filepath.Join(c.DataDir, noteFile))
	}); err != nil {
		return err
	}
	return inDatabases(i, func(dirs []string) error {
		for _, dir := range dirs {
			if err := removeDir(ctx, filepath.Join(dir, keptDir)); err != nil {
				return err
			}
		}
		return removeDir(ctx, filepath.Join(c.DataDir, markDir))
	})
}

func removeDir(ctx context.Context, dir string) error {
	files, err := entries(dir, anyName)
	if err != nil {
		return err
	}
	for _, path := range files {
		if err := errors.Join(unlessMissing(os.Remove(path)), ctx.Err()); err != nil {
			return err
		}
	}
	return unlessMissing(os.Remove(dir))
}
