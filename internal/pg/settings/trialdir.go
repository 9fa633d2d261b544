package settings

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
)

const (
	// tempPrefix begins the names that base backups skip. pg_rewind skips them only below the top of the data
	// directory.
	tempPrefix  = "pgsql_tmp"
	trialPrefix = tempPrefix + ".pgsqlms-trial-"

	// abandonedAfter is longer than any trial runs.
	abandonedAfter = time.Hour
)

// trialPlace makes an empty directory for a trial.
type trialPlace func(dataDir string) (string, error)

// inTempDir is the place for a command, which may run while the data directory is full or under repair. Root's TMPDIR
// may be closed to the system user.
func inTempDir(string) (string, error) { return os.MkdirTemp("/tmp", "pgsqlms-trial-") }

// inDataDir is the place for the agent. It inherits the data directory's SELinux label: a confined PostgreSQL may not
// use what the agent creates in /tmp. The directories of trials that were killed are removed.
func inDataDir(dataDir string) (string, error) {
	names, err := safefile.ListNames(dataDir)
	if err != nil {
		return "", err
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, trialPrefix)
	}) {
		if info, err := os.Lstat(filepath.Join(dataDir, name)); err == nil &&
			time.Since(info.ModTime()) > abandonedAfter {
			_ = os.RemoveAll(filepath.Join(dataDir, name)) // it is in nobody's way
		}
	}
	return os.MkdirTemp(dataDir, trialPrefix)
}

// fillTrialDir makes a data directory without data, whose directories are empty. It links to the administrator's files,
// such as server.crt, because settings name them relative to the data directory.
func fillTrialDir(dir, dataDir string, file autoConf) error {
	entries, err := os.ReadDir(dataDir)
	if err = errors.Join(err, os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	var errs []error
	for _, entry := range entries {
		switch name := entry.Name(); {
		case beginsWithAny(name, []string{"postmaster.", tempPrefix, autoConfName}):
		case datadir.IsDataSubdirectory(name):
			errs = append(errs, os.Mkdir(filepath.Join(dir, name), 0o700))
		default:
			errs = append(errs, os.Symlink(filepath.Join(dataDir, name), filepath.Join(dir, name)))
		}
	}
	control, err := safefile.Read(filepath.Join(dataDir, datadir.ControlFile), safefile.MaxSmall)
	return cmp.Or(append(errs, err,
		os.WriteFile(filepath.Join(dir, datadir.ControlFile), control, 0o600),
		os.WriteFile(filepath.Join(dir, autoConfName), []byte(file), 0o600))...)
}
