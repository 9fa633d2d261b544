package newdata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/relay"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/serverlog"
	"pgsqlms/internal/sys/runner"
)

// Messages of pg_rewind, the same from 10 to 18 under LC_ALL=C.
const (
	rewindNotNeededText = "no rewind required"
	rewindDoneText      = "Done!"
)

// ErrRewindNotNeeded means that pg_rewind finds nothing that the server does not have.
var ErrRewindNotNeeded = errors.New("pg_rewind finds no write-ahead log here that the primary does not have")

// Recover runs crash recovery on the new data, because pg_rewind needs a clean shutdown. It uses single-user mode,
// which accepts no connections, with the node's own configuration, and does nothing if the data were shut down as a
// primary. It does not fsync: if the node fails, the copy is discarded.
func (r *Rejoin) Recover(ctx context.Context) error { return r.recover(ctx, r.new(), false) }

// RecoverInPlace runs crash recovery on the data directory itself, after Begin and before Take. Nothing is lost, and an
// interrupted recovery continues at the next start.
func (r *Rejoin) RecoverInPlace(ctx context.Context) error {
	if err := r.checkNotRunning(); err != nil {
		return err
	}
	return r.recover(ctx, r.data, true)
}

func (r *Rejoin) recover(ctx context.Context, fresh *DataDir, inPlace bool) error {
	control, err := fresh.db.Control(ctx)
	if err != nil || control.State == datadir.StateShutDown {
		return err
	}
	standby, err := fresh.db.StandbySignal()
	if err != nil {
		return err
	}
	err = r.data.asUser(func() error {
		if inPlace && standby { // a kill from here on leaves no standby.signal; see restoreStandbySignal
			if err := safefile.CreateOnce(r.data.cfg.DataDir, filepath.Join(r.work, standbyMarker), ""); err != nil {
				return err
			}
		}
		// Single-user mode refuses to run as a standby, every mode refuses a recovery.conf, and the process ID in
		// postmaster.pid may have been reused.
		for _, name := range []string{datadir.StandbySignalFile, "recovery.signal", "recovery.conf", "postmaster.pid"} {
			if err := os.Remove(fresh.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	})
	if err == nil {
		err = fresh.recoverKeepingWAL(ctx, inPlace)
	}
	if standby { // so that a manual start does not give a primary
		err = errors.Join(err, r.data.asUser(fresh.createSignal))
	}
	if inPlace {
		err = errors.Join(err, r.data.asUser(r.restoreStandbySignal))
	}
	return err
}

// The first versions that have wal_keep_size in place of wal_keep_segments, and recovery_init_sync_method.
const (
	walKeepSizeMajor = 13
	syncFSMajor      = 14
)

// recoverKeepingWAL runs crash recovery. Its checkpoints would remove the WAL that pg_rewind reads, from the last
// checkpoint before the fork on.
func (d *DataDir) recoverKeepingWAL(ctx context.Context, lasting bool) error {
	const most = "2000000" // within the range of both settings, also on 32 bits
	major, err := d.db.ProgramVersion(ctx)
	if err != nil {
		return err
	}
	if major < walKeepSizeMajor {
		return d.singleUser(ctx, lasting, "-c", "wal_keep_segments="+most)
	}
	args := []string{"-c", "wal_keep_size=" + most}
	// With fsync, the recovery begins with a sync of each file: 10 s for 300,000 of them. But PostgreSQL's syncfs skips
	// a mounted pg_wal. It could then write pages whose WAL a power loss takes, and pg_rewind would miss those pages.
	method := "syncfs"
	if !d.hasNoInnerMount() {
		method = "fsync"
	}
	if major >= syncFSMajor {
		args = append(args, "-c", "recovery_init_sync_method="+method)
	}
	return d.singleUser(ctx, lasting, args...)
}

// RunSingleUser starts a stopped primary without accepting connections, and shuts it down again.
func (d *DataDir) RunSingleUser(ctx context.Context) error { return d.singleUser(ctx, true) }

// singleUser runs PostgreSQL in single-user mode without input. fsync is off unless lasting is set.
func (d *DataDir) singleUser(ctx context.Context, lasting bool, more ...string) error {
	options, err := datadir.SplitOptions(d.cfg.StartOpts)
	if err != nil {
		return err
	}
	args := []string{"--single", "-D", d.cfg.PGData}
	if !lasting {
		args = append(args, "-F")
	}
	args = slices.Concat(args, options, more)
	args = append(args, "-c", "data_directory="+d.cfg.DataDir, "-c", "logging_collector=off", "-c",
		serverlog.EnglishOnly, conninfo.Database)
	out, err := runner.Run(ctx, runner.Cmd{
		Path: d.cfg.Program("postgres"), Args: args, User: &d.cfg.User, Dir: d.cfg.DataDir,
	})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("postgres --single ended with exit code %d: %s", out.Code, serverlog.ExitReason(out.Stderr))
	}
	return err
}

// Rewindable runs pg_rewind --dry-run on the data directory, which must be shut down. Its errors are those of Rewind,
// including ErrRewindNotNeeded.
func (r *Rejoin) Rewindable(ctx context.Context, c pg.Conninfo, stall time.Duration) error {
	_, err := r.pgRewind(ctx, r.dir, c, stall, nil, "--dry-run")
	return err
}

// Rewind runs pg_rewind on the new data, so that they can follow the server again. pg_rewind is killed after reporting
// no progress for stall. After any error the new data are only good for removal, unless they came from Take and
// pg_rewind had not started changing them. Errors wrap ErrStalled, ErrRewindNotNeeded or ErrConnectionLost, or quote
// pg_rewind.
func (r *Rejoin) Rewind(ctx context.Context, c pg.Conninfo, stall time.Duration, told Progress) error {
	whole := false
	err := r.data.asUser(func() error {
		whole = isMarkedComplete(r.work)
		return r.unmarkComplete()
	})
	if err != nil {
		return err
	}
	changed, dir := false, filepath.Join(r.work, newData)
	if err = r.data.asUser(func() error { return removeUnwritable(dir) }); err == nil {
		changed, err = r.rewind(ctx, dir, c, stall, told)
	}
	if err != nil && whole && !changed {
		err = errors.Join(err, r.data.asUser(func() error {
			if err := r.putOwnBack(dir); err != nil {
				return err
			}
			return r.markComplete()
		}))
	}
	return err
}

// putOwnBack undoes removeUnwritable.
func (r *Rejoin) putOwnBack(dir string) error {
	if err := safefile.RemoveEntries(dir, isOwn); err != nil {
		return err
	}
	return copyEntries(context.Background(), filepath.Join(r.work, ownFiles), dir, anyName)
}

// ensureShutdownMajor is the first version whose pg_rewind runs crash recovery by itself,
// without the node's start_opts.
const ensureShutdownMajor = 13

// rewind rewinds the data in dir, and flushes them. It reports whether it may have changed anything.
func (r *Rejoin) rewind(
	ctx context.Context, dir string, c pg.Conninfo, stall time.Duration, told Progress,
) (changed bool, err error) {
	err = r.data.fill(ctx, dir, stall, func() (err error) {
		changed, err = r.pgRewind(ctx, dir, c, stall, told, "--progress")
		return err
	})
	return changed, err
}

// pgRewind runs pg_rewind on dir. Without --dry-run, it reports whether pg_rewind may have changed anything.
func (r *Rejoin) pgRewind(
	ctx context.Context, dir string, c pg.Conninfo, stall time.Duration, told Progress, more ...string,
) (changed bool, err error) {
	major, err := r.data.db.ProgramVersion(ctx)
	if err != nil {
		return false, err
	}
	dsn, env, err := r.data.db.Libpq().ForProgram(ctx, c, conninfo.Database, major)
	if err != nil {
		return false, err
	}
	args := append([]string{"--target-pgdata=" + dir, noSync}, more...)
	if major >= ensureShutdownMajor {
		args = append(args, "--no-ensure-shutdown")
	}
	at := r.data
	if dir != r.dir {
		at = r.new()
	}
	args = append(args, at.restoreArgs(ctx, major)...)
	var said toolOutput
	run := func(dsn string) (err error) {
		args := slices.Insert(slices.Clone(args), 1, "--source-server="+dsn)
		said, err = r.data.runTool(ctx, "pg_rewind", args, env, stall, told)
		return err
	}
	if err = run(dsn); errors.Is(err, ErrConnectionLost) && said.complete && !said.working {
		err = r.overOwnSession(ctx, c, run, err)
	}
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

// sessionWait limits the login of overOwnSession.
const sessionWait = 15 * time.Second

// overOwnSession runs pg_rewind again after its connection has failed, over a session that this process opens. That
// gets in even if waiting commits have taken the server's connection slots, and only the repair can release them.
func (r *Rejoin) overOwnSession(ctx context.Context, c pg.Conninfo, run func(dsn string) error, failure error) error {
	bounded, cancel := runner.WithTimeout(ctx, sessionWait)
	defer cancel()
	server, err := r.data.db.ConnectRemote(bounded, c)
	if err != nil {
		return failure
	}
	defer server.Close()
	return relay.Run(ctx, server, r.data.cfg.User, run)
}

// The first versions of pg_rewind that restore missing WAL from an archive, and that can do so with a configuration
// outside the data directory.
const (
	restoreTargetMajor = 13
	configFileMajor    = 15
)

// settingsWait limits reading the configuration, which takes tens of milliseconds.
const settingsWait = 10 * time.Second

// restoreArgs returns the options that let pg_rewind use restore_command, if there is one.
func (d *DataDir) restoreArgs(ctx context.Context, major int) []string {
	const restore, config = "restore_command", "config_file"
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	settings, err := d.db.Settings(ctx, restore, config)
	switch {
	case err != nil, settings[restore] == "", major < restoreTargetMajor: // pg_rewind runs without the archive
		return nil
	case settings[config] == d.path("postgresql.conf"):
		return []string{"--restore-target-wal"}
	case major < configFileMajor:
		return nil
	}
	return []string{"--restore-target-wal", "--config-file=" + settings[config]}
}
