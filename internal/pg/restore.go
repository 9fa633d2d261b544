package pg

import (
	"os"
	"slices"
	"strings"
	"time"
)

// Restoring reports whether restore_command has written something within the given time. PostgreSQL removes RECOVERYXLOG before
// it requests another file (RestoreArchivedFile in xlogarchive.c), and some programs write into one with a longer name first.
func (d *Dir) Restoring(lately time.Duration) (yes bool) {
	_ = d.asUser(func() error {
		files, err := os.ReadDir(d.path("pg_wal"))
		yes = slices.ContainsFunc(files, func(file os.DirEntry) bool {
			if !strings.HasPrefix(file.Name(), "RECOVERYXLOG") {
				return false
			}
			info, err := file.Info()
			return err == nil && time.Since(info.ModTime()) < lately
		})
		return err
	})
	return yes
}

// RestoreHangs returns the program names of a restore_command that has run for longer than patience without writing anything in
// that time; otherwise "".
func (i *Instance) RestoreHangs(patience time.Duration) string {
	workers, _ := i.Workers()
	n := slices.IndexFunc(workers, func(w Worker) bool { return w.Kind == Startup && len(w.Programs) > 0 })
	if n < 0 || i.RunsFor(workers[n].Programs[0].PID) < patience || i.Restoring(patience) {
		return ""
	}
	return workers[n].Names()
}
