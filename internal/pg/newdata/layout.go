package newdata

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// Layout is how a data directory is spread over volumes, which decides how it can be repaired.
type Layout struct {
	DataDir     string   // the path with symbolic links resolved
	Writable    bool     // the system user can write to its parent directory
	Closed      bool     // that parent is not root's alone either, so nothing can be put beside the data
	Free        uint64   // bytes on the file system of that parent, for users other than root
	Mounted     []string // mount points at or in the data directory
	NestedLink  string   // a link of pg_wal or of a tablespace that leads into the data directory; usually empty
	SharedSpace string   // a tablespace's directory that has other entries, too; usually empty
	OtherInWAL  string   // a directory in pg_wal that is not PostgreSQL's; usually empty
	Unreadable  string   // a lost+found on which pg_rewind would fail; usually empty
	Elsewhere
}

// Layout returns the data directory's layout. Unlike State, it does not look at every file.
func (d *DataDir) Layout() (Layout, error) {
	p, err := d.inspect(func(*DataDirState, string, []string) error { return nil })
	return p.Layout, err
}

// MountsInOwnFiles returns the mount points in the data directory that are no part of the data. pg_rewind would empty
// them.
func (p Layout) MountsInOwnFiles() []string {
	return slices.DeleteFunc(slices.Clone(p.Mounted), func(point string) bool {
		below, inside := strings.CutPrefix(point, p.DataDir+"/")
		return !inside || !isOwn(topOf(below))
	})
}

// MountsAgainstClone returns the mount points in the data directory that pg_basebackup cannot fill.
func (p Layout) MountsAgainstClone() []string {
	return slices.DeleteFunc(slices.Clone(p.Mounted), func(point string) bool {
		return point == p.DataDir || point == p.DataDir+"/"+walDir
	})
}

// unreadableLostAndFound returns a lost+found on one of the data's volumes that this user cannot read; empty if there
// is none. mkfs gives it to root, and pg_rewind reads every directory.
func unreadableLostAndFound(dir string, spaces Tablespaces) string {
	for _, volume := range append([]string{dir, filepath.Join(dir, walDir)}, slices.Sorted(maps.Values(spaces))...) {
		path := filepath.Join(volume, lostAndFound)
		if _, err := safefile.ListNames(path); errors.Is(err, fs.ErrPermission) {
			return path
		}
	}
	return ""
}
