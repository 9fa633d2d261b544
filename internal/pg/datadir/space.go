package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/internal/pg/safefile"
)

// Space is the size and free space of a file system.
type Space struct {
	Path  string `json:"path"`
	Free  uint64 `json:"free"` // bytes that users other than root can use
	Total uint64 `json:"total"`

	FreeFiles uint64 `json:"freeFiles"` // inodes
	Files     uint64 `json:"files"`     // 0 if the file system allocates them on demand

	Device uint64 `json:"-"`
}

// Space returns the free space for the data directory, pg_wal, and tablespaces on other file systems, as the system
// user. With an error it returns what it could determine.
func (d *Dir) Space() (found []Space, err error) {
	err = d.AsUser(func() error {
		seen := map[uint64]bool{}
		look := func(path string, again bool) error {
			var s syscall.Statfs_t
			var dir syscall.Stat_t
			if err := cmp.Or(syscall.Statfs(path, &s), syscall.Stat(path, &dir)); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			if again || !seen[dir.Dev] {
				block := uint64(max(s.Bsize, 0))
				found = append(found, Space{
					Path: safefile.Resolve(path), Free: s.Bavail * block, Total: s.Blocks * block, FreeFiles: s.Ffree,
					Files: s.Files, Device: dir.Dev,
				})
			}
			seen[dir.Dev] = true
			return nil
		}
		for _, name := range []string{"", "pg_wal"} {
			if err := look(filepath.Join(d.cfg.DataDir, name), true); err != nil {
				return err
			}
		}
		links := filepath.Join(d.cfg.DataDir, "pg_tblspc")
		entries, err := os.ReadDir(links)
		if err != nil {
			return err
		}
		var errs []error
		for _, e := range entries {
			errs = append(errs, look(filepath.Join(links, e.Name()), false))
		}
		return errors.Join(errs...)
	})
	return found, err
}

// The free space or inodes of a file system, in percent, below which it is low and nearly full.
const (
	LowPercent        = 15
	NearlyFullPercent = 5
)

// fullBytes is the size of a usual WAL segment.
const fullBytes = 16 << 20

// IsLow reports whether the space is low, or the inodes are nearly used up.
func (s Space) IsLow() bool { return s.HasLessThan(LowPercent) || s.LacksInodes() }

// HasLessThan reports whether less than so many percent of the space are free.
func (s Space) HasLessThan(percent uint64) bool { return s.Free/(s.Total/100+1) < percent }

// LacksInodes reports whether the inodes are nearly used up.
func (s Space) LacksInodes() bool {
	return s.Files > 0 && s.FreeFiles/(s.Files/100+1) < NearlyFullPercent
}

// IsNearlyFull reports whether the space or the inodes are nearly used up.
func (s Space) IsNearlyFull() bool { return s.HasLessThan(NearlyFullPercent) || s.LacksInodes() }

// IsFull reports whether writes fail, or will with the next file.
func (s Space) IsFull() bool {
	return s.HasLessThan(NearlyFullPercent) && s.Free < fullBytes || s.Files > 0 && s.FreeFiles == 0
}
