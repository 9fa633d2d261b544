package newdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/safefile"
)

// pg_basebackup needs empty directories, which a volume with lost+found, or with the node's own files, is not. So on
// each volume it writes into a directory of this name, whose entries are then moved up.
const stagingDir = "pgsqlms-clone"

const (
	walDir        = "pg_wal"
	tablespaceDir = "pg_tblspc"
	lostAndFound  = "lost+found"
)

// Clone removes the data, and copies the primary's with pg_basebackup. The node's own files stay, and so do the places
// of pg_wal and of the tablespaces. primary has the tablespaces' directories there.
func (p *InPlace) Clone(ctx context.Context, c Clone, primary Tablespaces) error {
	r := p.r
	prefix, err := p.prefixIfSafe(ctx)
	if err != nil {
		return err
	}
	args := []string{rejoinLabelFlag, "--waldir=" + filepath.Join(r.dir, walDir, stagingDir)}
	escape := strings.NewReplacer("=", `\=`).Replace
	for _, oid := range slices.Sorted(maps.Keys(primary)) {
		here, placed := p.tablespaces[oid]
		if !placed {
			return fmt.Errorf("the primary has got the tablespace %s meanwhile; run it again", primary[oid])
		}
		args = append(args, "--tablespace-mapping="+escape(primary[oid])+"="+escape(filepath.Join(here, stagingDir)))
	}
	empty := func() error { return p.empty(prefix) }
	if err := r.data.clone(ctx, c, filepath.Join(r.dir, stagingDir), empty, args...); err != nil {
		return err
	}
	return r.data.asUser(func() error {
		if err := p.moveUp(primary); err != nil {
			return err
		}
		return p.note(true)
	})
}

// empty removes the data from all their volumes. It runs as the system user.
func (p *InPlace) empty(tablespacePrefix string) error {
	dir, log := p.r.dir, filepath.Join(p.r.dir, walDir)
	if err := p.makeWALDir(); err != nil {
		return err
	}
	if err := p.note(false); err != nil {
		return err
	}
	if err := removeControlFile(dir); err != nil {
		return err
	}
	err := errors.Join(
		removeData(dir),
		safefile.RemoveEntries(log, func(name string) bool { return name != lostAndFound }),
	)
	for _, space := range p.tablespaces {
		err = errors.Join(err, ignoreNotExist(safefile.RemoveEntries(space, func(name string) bool {
			return name == stagingDir || strings.HasPrefix(name, tablespacePrefix)
		})))
	}
	return err
}

// removeData removes the data in a data directory, but for pg_wal. A mount point among them is left empty.
func removeData(dir string) error {
	names, err := safefile.ListNames(dir)
	for _, name := range names {
		if err != nil || name == walDir || isOwn(name) {
			continue
		}
		if err = os.RemoveAll(filepath.Join(dir, name)); errors.Is(err, syscall.EBUSY) {
			err = nil
		}
	}
	return err
}

// makeWALDir makes sure that pg_wal leads to a directory. It restores a link that a rewind with --discard-old has taken
// away.
func (p *InPlace) makeWALDir() error {
	log := filepath.Join(p.r.dir, walDir)
	if _, err := os.Lstat(log); errors.Is(err, fs.ErrNotExist) {
		if err := p.note(false); err != nil { // without it, a directory that has only pg_wal would count as foreign
			return err
		}
		if link := notedElsewhere(filepath.Join(p.r.work, elsewhereMarker)).WALLink; link != "" {
			if err := os.Symlink(link, log); err != nil {
				return err
			}
		}
	}
	if err := os.MkdirAll(log, 0o700); err != nil {
		return fmt.Errorf("%s leads to no directory, and the data were not removed: %w", log, err)
	}
	return nil
}

// moveUp moves what pg_basebackup has written to its place, without the primary's own files. It runs as the system
// user.
func (p *InPlace) moveUp(primary Tablespaces) error {
	dir := p.r.dir
	links := filepath.Join(dir, stagingDir, tablespaceDir)
	for oid := range primary {
		link := filepath.Join(links, oid)
		if err := os.Remove(link); errors.Is(err, fs.ErrNotExist) {
			continue // dropped meanwhile
		} else if err != nil {
			return err
		}
		if err := errors.Join(unstage(p.tablespaces[oid], anyName), os.Symlink(p.tablespaces[oid], link)); err != nil {
			return err
		}
	}
	if err := errors.Join(safefile.SyncDirectory(links), unstage(filepath.Join(dir, walDir), anyName)); err != nil {
		return err
	}
	return unstage(dir, func(name string) bool { return name != walDir && !isOwn(name) })
}

func anyName(string) bool { return true }

// unstage moves the matching entries of a directory's stagingDir up, and removes the rest.
func unstage(dir string, fits func(name string) bool) error {
	staging := filepath.Join(dir, stagingDir)
	names, err := safefile.ListNames(staging)
	for _, name := range names {
		if err == nil && fits(name) {
			err = os.Rename(filepath.Join(staging, name), filepath.Join(dir, name))
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(staging), safefile.SyncDirectory(dir))
}
