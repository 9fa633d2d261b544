package newdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/shell"
)

// DataDir is the data directory of one instance, with what rejoins have left beside it.
type DataDir struct {
	db   *pg.Instance
	cfg  pg.Config
	proc string // mount point of the proc file system; tests replace it
	disk disk   // tests replace it
}

// Of returns the data directory of an instance. It does no I/O.
func Of(db *pg.Instance) *DataDir {
	return &DataDir{db: db, cfg: db.Config(), proc: "/proc", disk: realDisk}
}

func (d *DataDir) asUser(fn func() error) error { return runner.AsUser(d.cfg.User, fn) }
func (d *DataDir) path(name string) string      { return filepath.Join(d.cfg.DataDir, name) }

// createSignal creates standby.signal. It runs as the system user.
func (d *DataDir) createSignal() error {
	return safefile.CreateOnce(d.cfg.DataDir, d.path(datadir.StandbySignalFile), "")
}

// ErrConfigurationGone means that the node's configuration was in the data directory and is gone, so nothing says how
// to reach the primary.
var ErrConfigurationGone = errors.New("this node's configuration is gone")

// Conninfo returns the instance's primary_conninfo, falling back to DataDir.Settings.
func (d *DataDir) Conninfo(ctx context.Context) (pg.Conninfo, error) {
	const name = "primary_conninfo"
	if d.changedInPlace() == "" {
		if c, err := d.db.Conninfo(ctx); err == nil {
			return c, nil
		}
	}
	settings, err := d.Settings(ctx, name)
	if err != nil {
		return pg.Conninfo{}, err
	}
	return d.db.UsableConninfo(ctx, settings[name])
}

// changedInPlace returns the work directory of a rejoin that has changed the data in place, and is not done; usually
// empty.
func (d *DataDir) changedInPlace() string {
	work, _ := d.db.UnfinishedRejoin()
	changed := false
	if work == "" || d.asUser(func() error { _, changed = readNote(work); return nil }) != nil || !changed {
		return ""
	}
	return work
}

// Settings returns settings like datadir.Dir.Settings. If an interrupted rejoin has removed or replaced the
// configuration in the data directory, they come from the saved copies. If there is no configuration at all, the error
// wraps ErrConfigurationGone.
func (d *DataDir) Settings(ctx context.Context, names ...string) (map[string]string, error) {
	if work := d.changedInPlace(); work != "" {
		saved := d.db.WithDataDir(filepath.Join(work, ownFiles)).Config()
		saved.StartOpts += " -c " + shell.Exact("data_directory="+saved.DataDir) // for postgresql.auto.conf
		return pg.New(saved).Settings(ctx, names...)
	}
	settings, err := d.db.Settings(ctx, names...)
	if err == nil || d.cfg.PGData != d.cfg.DataDir {
		return settings, err
	}
	work, findErr := d.db.UnfinishedRejoin()
	aside := d.cfg
	switch {
	case findErr == nil && work != "":
		aside.PGData = filepath.Join(work, ownFiles)
	case d.namesConfigFile() && d.lacks("."):
		aside.PGData = "/" // postgres refuses a missing -D even if it reads nothing from there
	case !d.namesConfigFile() && d.lacks(configFile):
		return nil, fmt.Errorf("%w: there is no %s", ErrConfigurationGone, d.path(configFile))
	default:
		return nil, err
	}
	settings, asideErr := pg.New(aside).Settings(ctx, names...)
	if asideErr != nil {
		return nil, err
	}
	return settings, nil
}

const configFile = "postgresql.conf"

// namesConfigFile reports whether start_opts name the configuration file.
func (d *DataDir) namesConfigFile() bool { return strings.Contains(d.cfg.StartOpts, "config_file") }

// lacks reports whether an entry of the data directory is known to be missing.
func (d *DataDir) lacks(name string) bool {
	return errors.Is(d.asUser(func() error { _, err := os.Stat(d.path(name)); return err }), fs.ErrNotExist)
}

// HasTools returns an error if pg_basebackup or pg_rewind cannot be executed.
func (d *DataDir) HasTools() error {
	return d.asUser(func() error {
		for _, name := range []string{"pg_basebackup", "pg_rewind"} {
			if err := datadir.CheckExecutable(d.cfg.Program(name)); err != nil {
				return err
			}
		}
		return nil
	})
}
