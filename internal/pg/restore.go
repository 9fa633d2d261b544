package pg

import (
	"os"
	"slices"
	"strings"
	"time"
)

// Restoring reports whether restore_command has written something in the last while. PostgreSQL removes that file before it
// asks for another (RestoreArchivedFile in xlogarchive.c), and some programs write into one with a longer name first.
func (i *Instance) Restoring(lately time.Duration) (yes bool) {
	_ = i.asUser(func() error {
		files, err := os.ReadDir(i.path("pg_wal"))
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

// RestoreHangs names the programs of a restore_command that has run for so long, and has brought nothing lately; it is empty if
// there is none.
func (i *Instance) RestoreHangs(patience time.Duration) string {
	workers, _ := i.Workers()
	n := slices.IndexFunc(workers, func(w Worker) bool { return w.Kind == Startup && len(w.Programs) > 0 })
	if n < 0 || i.RunsFor(workers[n].Programs[0].PID) < patience || i.Restoring(patience) {
		return ""
	}
	return workers[n].Names()
}
