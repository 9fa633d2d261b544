package newdata

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// RemoveOldData removes one of the directories that OldData returns, and refuses any other path.
func (d *DataDir) RemoveOldData(path string) error {
	there, err := d.OldData()
	if err != nil {
		return err
	}
	if !slices.Contains(there, path) {
		return fmt.Errorf("%s is not removed: it holds no old data of %s", path, d.cfg.DataDir)
	}
	mounted, err := d.mounts()
	if err != nil {
		return err
	}
	if found := within(mounted, path); len(found) > 0 {
		return fmt.Errorf("%w: %s; nothing was removed", ErrMounted, strings.Join(found, ", "))
	}
	return d.removeBeside(path[:strings.LastIndex(path, keptSuffix)], path)
}

// OldData returns the directories beside the data directory in which rejoins have kept old data, oldest first.
func (d *DataDir) OldData() (found []string, err error) {
	err = d.asUser(func() error {
		dir, err := d.cfg.RealDataDir()
		if err != nil {
			return err
		}
		entries, err := os.ReadDir(filepath.Dir(dir))
		if err != nil {
			return err
		}
		for _, e := range entries { // in the order of their names, which end with the time
			if e.IsDir() && strings.HasPrefix(e.Name(), filepath.Base(dir)+keptSuffix) {
				found = append(found, filepath.Join(filepath.Dir(dir), e.Name()))
			}
		}
		return nil
	})
	return found, err
}

// Kept is a directory that OldData returns.
type Kept struct {
	Path    string
	OnlyWAL bool // it has only the WAL that a rejoin in place has saved
}

// KeptData is OldData with what each directory holds.
func (d *DataDir) KeptData() (all []Kept, err error) {
	paths, err := d.OldData()
	if err != nil {
		return nil, err
	}
	err = d.asUser(func() error {
		for _, path := range paths {
			names, _ := safefile.ListNames(path)
			all = append(all, Kept{Path: path, OnlyWAL: slices.Equal(names, []string{walDir})})
		}
		return nil
	})
	return all, err
}
