package datadir

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// EnvironmentName is the file beside postgresql.conf from which Debian's pg_ctlcluster takes a server's variables.
const EnvironmentName = "environment"

// ServerEnvironment returns the environment that pg_ctl would give a server, which is the caller's, plus OwnVariables
// and PGDATA. archive_command and restore_command depend on it for their programs and settings. libpq's variables are
// removed, because they would make a standby connect differently from its configuration.
//
// The system user can set any variable, so only a program of that user may get this environment.
func (c Config) ServerEnvironment() []string {
	own, _, _ := c.OwnVariables() // as for pg_ctlcluster, a file that the system user cannot read has none
	return slices.Concat(slices.DeleteFunc(runner.Inherited(), libpq.IsVariable), own, []string{"PGDATA=" + c.PGData})
}

// ConfigPath returns the path of postgresql.conf, as the postmaster finds it.
func (c Config) ConfigPath() string {
	options, _ := SplitOptions(c.StartOpts) // a start reports that error
	path := SettingsInOptions(options)["config_file"]
	if path == "" {
		return filepath.Join(c.PGData, "postgresql.conf")
	}
	return path
}

// EnvironmentFile returns the path of the file EnvironmentName.
func (c Config) EnvironmentFile() string {
	return filepath.Join(filepath.Dir(c.ConfigPath()), EnvironmentName)
}

// OwnVariables returns the entries of EnvironmentFile that a server gets, and the names of the others.
func (c Config) OwnVariables() (given, withheld []string, _ error) {
	text, err := safefile.Disk{User: c.User}.Read(c.EnvironmentFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	for _, v := range conftext.Variables(text) {
		entry := v.Name + "=" + v.Value
		if libpq.IsVariable(entry) || strings.ContainsRune(entry, 0) || conftext.IsDirective(v.Name) {
			withheld = append(withheld, v.Name)
		} else {
			given = append(given, entry)
		}
	}
	return given, withheld, err
}
