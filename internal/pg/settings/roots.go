package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
)

// AutoConfPath returns the path of an instance's postgresql.auto.conf.
func AutoConfPath(c pg.Config) string { return filepath.Join(c.DataDir, autoConfName) }

// RootsOf finds an instance's files as the postmaster does, without starting a program.
func RootsOf(c pg.Config, major int) (conftext.Roots, error) {
	roots := conftext.Roots{Config: filepath.Clean(c.ConfigPath()), AutoConfig: AutoConfPath(c), Major: major}
	found, err := conftext.Load(safefile.Disk{User: c.User}, roots)
	roots.HBA = PathOf(c, "hba_file", found.Settings["hba_file"].Value)
	roots.Ident = PathOf(c, "ident_file", found.Settings["ident_file"].Value)
	return roots, err
}

// PathOf returns the file that hba_file or ident_file names. inFiles is that setting's value in the configuration.
func PathOf(c pg.Config, setting, inFiles string) string {
	usual := map[string]string{"hba_file": "pg_hba.conf", "ident_file": "pg_ident.conf"}
	options, _ := datadir.SplitOptions(c.StartOpts) // a start reports that error
	path := cmp.Or(datadir.SettingsInOptions(options)[setting], inFiles, filepath.Join(c.PGData, usual[setting]))
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(c.DataDir, path)
}

// ReplaceFile replaces a configuration file atomically and durably, if it still has the text before. A new file gets
// that mode. Call it as the system user.
//
// The comparison is made a moment before the rename. The agent's own ALTER SYSTEM cannot come in between: it runs in
// actions, which Pacemaker runs one after the other.
func ReplaceFile(ctx context.Context, path, before, after string, mode fs.FileMode) error {
	path = safefile.Resolve(path)
	if _, err := safefile.Read(path, safefile.MaxLarge); err == nil {
		mode = 0o666 // it keeps its own
	}
	return replaceIfUnchanged(ctx, path, before, after, mode)
}

// errChanged means that somebody has written a file since it was read.
var errChanged = errors.New("was changed meanwhile")

// replaceIfUnchanged is ReplaceFile with the mode that safefile.ReplaceIf takes.
func replaceIfUnchanged(ctx context.Context, path, before, after string, mode fs.FileMode) error {
	temp := filepath.Join(filepath.Dir(path), tempPrefix+".pgsqlms")
	return safefile.ReplaceIf(path, temp, after, mode, func() error {
		switch now, err := safefile.Read(path, safefile.MaxLarge); {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case string(now) != before:
			return fmt.Errorf("%s %w", path, errChanged)
		}
		return ctx.Err() // the caller may have gone on
	})
}
