package rejoin

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// Layout is how a data directory is spread over volumes, which decides how it can be repaired. DataDirState describes the fields.
type Layout struct {
	DataDir     string
	Writable    bool
	Closed      bool
	Free        uint64
	Mounted     []string
	NestedLink  string
	SharedSpace string
	OtherInWAL  string
	Unreadable  string
	Elsewhere
}

// Layout returns that part of the state.
func (p DataDirState) Layout() Layout {
	return Layout{
		DataDir: p.DataDir, Writable: p.Writable, Closed: p.Closed, Free: p.Free, Mounted: p.Mounted,
		NestedLink: p.NestedLink, SharedSpace: p.SharedSpace, OtherInWAL: p.OtherInWAL, Unreadable: p.Unreadable, Elsewhere: p.Elsewhere,
	}
}

// Layout returns the data directory's layout. Unlike State, it does not look at every file.
func (d *DataDir) Layout() (Layout, error) {
	p, err := d.inspect(func(*DataDirState, string, []string) error { return nil })
	return p.Layout(), err
}

// MountsInOwnFiles returns the mount points in the data directory that are no part of the data. pg_rewind would empty them.
func (p Layout) MountsInOwnFiles() []string {
	return slices.DeleteFunc(slices.Clone(p.Mounted), func(point string) bool {
		below, inside := strings.CutPrefix(point, p.DataDir+"/")
		top, _, _ := strings.Cut(below, "/")
		return !inside || !isOwn(top)
	})
}

// MountsAgainstClone returns the mount points in the data directory that pg_basebackup cannot fill.
func (p Layout) MountsAgainstClone() []string {
	return slices.DeleteFunc(slices.Clone(p.Mounted), func(point string) bool { return point == p.DataDir || point == p.DataDir+"/"+walDir })
}

// unreadableLostAndFound returns a lost+found on one of the data's volumes that this user cannot read; empty if there is none. mkfs
// gives it to root, and pg_rewind reads every directory.
func unreadableLostAndFound(dir string) string {
	for _, volume := range append([]string{dir, filepath.Join(dir, walDir)}, slices.Sorted(maps.Values(linkedTablespaces(dir)))...) {
		path := filepath.Join(volume, lostAndFound)
		if _, err := safefile.ListNames(path); errors.Is(err, fs.ErrPermission) {
			return path
		}
	}
	return ""
}
