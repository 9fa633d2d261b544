package settings

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// fillTrialDir makes a data directory without data. It links to the administrator's files, such as server.crt, because settings
// name them relative to the data directory.
func fillTrialDir(dir, dataDir string, file autoConf) error {
	names, err := safefile.ListNames(dataDir)
	if err != nil {
		return err
	}
	control, err := safefile.Read(filepath.Join(dataDir, "global", "pg_control"), safefile.MaxSmall)
	errs := []error{
		err, os.Mkdir(filepath.Join(dir, "global"), 0o700), os.WriteFile(filepath.Join(dir, "global", "pg_control"), control, 0o600),
		os.WriteFile(filepath.Join(dir, autoConfName), []byte(file), 0o600),
	}
	for _, name := range names {
		ofServer := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if name != "base" && name != "global" && !slices.ContainsFunc([]string{"pg_", "postmaster.", autoConfName}, ofServer) {
			errs = append(errs, os.Symlink(filepath.Join(dataDir, name), filepath.Join(dir, name)))
		}
	}
	return errors.Join(errs...)
}
