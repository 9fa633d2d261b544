package rejoin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/serverlog"
)

// What is looked for in the output of pg_rewind, the same from 10 to 18 under LC_ALL=C.
const (
	rewindNotNeededText = "no rewind required"
	rewindDoneText      = "Done!"
)

// ErrRewindNotNeeded means that pg_rewind finds nothing that the server does not have.
var ErrRewindNotNeeded = errors.New("pg_rewind finds no write-ahead log here that the primary does not have")

// Recover has PostgreSQL end the crash recovery of the new data, as pg_rewind wants them
// shut down: in single-user mode, which takes no connections, with the node's own
// configuration. It does nothing for data that are. What it writes is not put on disk: a
// copy that the node's loss has caught is thrown away.
func (r *Rejoin) Recover(ctx context.Context) error { return r.recover(ctx, r.new(), false) }

// RecoverInPlace does the same with the data directory, after Begin and before Take: nothing is lost by it, and what is
// interrupted here goes on at the next start.
func (r *Rejoin) RecoverInPlace(ctx context.Context) error {
	if err := r.checkNotRunning(); err != nil {
		return err
	}
	return r.recover(ctx, r.data, true)
}

func (r *Rejoin) recover(ctx context.Context, fresh *DataDir, inPlace bool) error {
	control, err := fresh.db.Control(ctx)
	if err != nil || control.State == pg.StateShutDown || control.State == pg.StateShutDownRecovery {
		return err
	}
	standby, err := fresh.db.StandbySignal()
	if err != nil {
		return err
	}
	err = r.data.asUser(func() error {
		if inPlace && standby { // a kill from here on leaves none, see restoreStandbySignal
			if err := safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, standbyMarker), ""); err != nil {
				return err
			}
		}
		// Single-user mode refuses to be a standby, and any mode to run with a recovery.conf;
		// and the process that postmaster.pid names may be anybody by now.
		for _, name := range []string{pg.StandbySignalFile, "recovery.signal", "recovery.conf", "postmaster.pid"} {
			if err := os.Remove(fresh.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	})
	if err == nil {
		err = fresh.singleUser(ctx, inPlace)
	}
	if standby { // nobody who starts it by hand gets a primary
		err = errors.Join(err, r.data.asUser(fresh.createSignal))
	}
	if inPlace {
		err = errors.Join(err, r.data.asUser(r.restoreStandbySignal))
	}
	return err
}

// singleUser starts PostgreSQL for one user, who says nothing. Only with lasting is what it
// writes on disk when its checkpoint says so.
func (d *DataDir) singleUser(ctx context.Context, lasting bool) error {
	options, err := pg.SplitOptions(d.cfg.StartOpts)
	if err != nil {
		return err
	}
	args := []string{"--single", "-D", d.cfg.PGData}
	if !lasting {
		args = append(args, "-F")
	}
	args = append(args, options...)
	args = append(args, "-c", "data_directory="+d.cfg.DataDir, "-c", "logging_collector=off", "-c", serverlog.EnglishOnly, conninfo.Database)
	out, err := command.Run(ctx, command.Cmd{Path: d.cfg.Program("postgres"), Args: args, User: &d.cfg.User, Dir: d.cfg.DataDir})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("postgres --single ended with exit code %d: %s", out.Code, serverlog.ExitReason(out.Stderr))
	}
	return err
}

// Rewindable has pg_rewind look whether it can, and changes nothing: at the data directory,
// which has to be shut down. Its errors are those of Rewind, and wrap ErrRewindNotNeeded.
func (r *Rejoin) Rewindable(ctx context.Context, c pg.Conninfo, stall time.Duration) error {
	_, err := r.rewind(ctx, r.dir, c, stall, nil, "--dry-run")
	return err
}

// Rewind makes the new data a standby's of the server again: pg_rewind takes back what
// the server does not have, and fetches what it has instead. It is ended when it tells of
// no progress for so long. After any error the new data are half-done, and nothing but a
// removal can be made of them; unless they are the data directory itself (Take), and
// pg_rewind has not come to changing them: then they are as whole as they were. Errors wrap
// ErrStalled, ErrRewindNotNeeded or ErrConnectionLost, or have pg_rewind's words.
func (r *Rejoin) Rewind(ctx context.Context, c pg.Conninfo, stall time.Duration, told Progress) error {
	whole := false
	err := r.data.asUser(func() error {
		whole = isMarkedComplete(r.work)
		return r.unmarkComplete()
	})
	if err != nil {
		return err
	}
	changed, err := r.rewind(ctx, filepath.Join(r.work, newData), c, stall, told, "--progress")
	if err != nil && whole && !changed {
		err = errors.Join(err, r.data.asUser(r.markComplete))
	}
	return err
}

// ensureShutdownMajor is the first version whose pg_rewind runs crash recovery by itself,
// without the node's start_opts.
const ensureShutdownMajor = 13

// rewind says besides whether pg_rewind may have changed something.
func (r *Rejoin) rewind(ctx context.Context, dir string, c pg.Conninfo, stall time.Duration, told Progress, more ...string) (changed bool, err error) {
	major, err := r.programMajor(ctx)
	if err != nil {
		return false, err
	}
	dsn, env, err := r.data.db.Client().ForProgram(ctx, c, conninfo.Database, major)
	if err != nil {
		return false, err
	}
	args := append([]string{"--target-pgdata=" + dir, "--source-server=" + dsn}, more...)
	if major >= ensureShutdownMajor {
		args = append(args, "--no-ensure-shutdown")
	}
	at := r.data
	if dir != r.dir {
		at = r.new()
	}
	args = append(args, at.restoreArgs(ctx, major)...)
	said, err := r.data.runTool(ctx, "pg_rewind", args, env, stall, told)
	switch {
	case err != nil:
		return said.working || !said.complete, err
	case contains(said.tail, rewindNotNeededText):
		return said.working, ErrRewindNotNeeded
	case !contains(said.tail, rewindDoneText):
		return true, fmt.Errorf("pg_rewind did not say that it was done, but: %s", strings.Join(said.tail, "; "))
	}
	return true, nil
}

// The first versions of pg_rewind that restore from an archive what pg_wal has not got any
// more, and that do so with a configuration outside of the data directory.
const (
	restoreTargetMajor = 13
	configFileMajor    = 15
)

// settingsWait limits what is asked of the configuration, which takes some ten milliseconds.
const settingsWait = 10 * time.Second

// restoreArgs let pg_rewind use restore_command, where there is one.
func (d *DataDir) restoreArgs(ctx context.Context, major int) []string {
	const restore, config = "restore_command", "config_file"
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	settings, err := d.db.Settings(ctx, restore, config)
	switch {
	case err != nil, settings[restore] == "", major < restoreTargetMajor: // it goes without
		return nil
	case settings[config] == d.path("postgresql.conf"):
		return []string{"--restore-target-wal"}
	case major < configFileMajor:
		return nil
	}
	return []string{"--restore-target-wal", "--config-file=" + settings[config]}
}

// BaseBackup makes the new data a copy of the server's, by pg_basebackup, with the WAL that is written in the meantime. fast
// has the server make its checkpoint at once, and not in its own time.
func (r *Rejoin) BaseBackup(ctx context.Context, c pg.Conninfo, fast bool, stall time.Duration, told Progress) error {
	major, err := r.programMajor(ctx)
	if err != nil {
		return err
	}
	dsn, env, err := r.data.db.Client().ForProgram(ctx, c, "", major)
	if err != nil {
		return err
	}
	checkpoint := "--checkpoint=spread"
	if fast {
		checkpoint = "--checkpoint=fast"
	}
	if err := r.data.asUser(r.unmarkComplete); err != nil {
		return err
	}
	_, err = r.data.runTool(ctx, "pg_basebackup", []string{
		"--pgdata=" + filepath.Join(r.work, newData), "--dbname=" + dsn, "--wal-method=stream", "--no-password", "--progress", checkpoint,
	}, env, stall, told)
	return err
}

// programMajor returns the version of the programs: the data may be gone.
func (r *Rejoin) programMajor(ctx context.Context) (int, error) { return r.data.db.ProgramVersion(ctx) }
