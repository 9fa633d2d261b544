package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pgsqlms/internal/pg"
)

// checkLogDirectory checks that the logging collector can create its file. PostgreSQL creates the directory, but not its parents
// (SysLogger_Start in syslogger.c).
func checkLogDirectory(c pg.Config, values List) error {
	if values["logging_collector"] != "on" {
		return nil
	}
	dir := filepath.Clean(values["log_directory"])
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(c.DataDir, dir)
	}
	existing := dir
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		existing = filepath.Dir(dir)
	}
	f, err := os.CreateTemp(existing, "pgsql_tmp.pgsqlms-") // base backups and pg_rewind skip this prefix
	if err != nil {
		return rejected([]string{fmt.Sprintf("%s cannot create a log file in %q: %v", c.User.Name, dir, errors.Unwrap(err))})
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}
