package newdata

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/shellwords"
)

// Backup is a backup repository from which the data can be restored without the primary.
type Backup struct {
	Tool   string // the tool's name, for messages
	System string // the system identifier that FindBackup expects of the last backup; empty for any

	program string
	tool    backupTool
	silent  bool // the tool prints no progress
}

// backupTool builds the command lines of a program that restores backups.
type backupTool interface {
	// lastBackup returns the system identifier of the backup to restore, which is empty if the tool does not tell it.
	// It returns an error if there is no backup.
	lastBackup(runFunc) (system string, err error)
	delta(runFunc) (deltaRestore, error)
	restoreArgs(restoreTarget) []string
}

// runFunc runs the program with these arguments, and returns its output.
type runFunc func(args []string) (string, error)

// deltaRestore describes whether a tool can restore into a directory with data, fetching only what differs.
type deltaRestore struct {
	possible bool
	byOption bool // it needs an option for that
}

// restoreTarget is where a backup is restored to.
type restoreTarget struct {
	dir, user, node string
	delta           deltaRestore
}

// ErrNoBackup means that restore_command does not use a tool that can also restore whole backups.
var ErrNoBackup = errors.New("neither pgbackrest nor barman-wal-restore")

// The values of restore_command that BackupOf accepts, and what to do about any other.
const (
	BackupCommands = "pgbackrest ... archive-get, or barman-wal-restore"
	NoBackupToDo   = "set it in postgresql.conf on every node, or leave --from-backup out"
)

// BackupOf derives the backup repository from the restore_command that reads its WAL archive.
func BackupOf(restoreCommand string) (Backup, error) {
	words, err := shellwords.Split(restoreCommand)
	if err != nil {
		return Backup{}, fmt.Errorf("%w: %w", ErrNoBackup, err)
	}
	for n, word := range words {
		switch filepath.Base(word) {
		case "pgbackrest":
			return Backup{Tool: "pgBackRest", program: word, tool: readPgBackRest(words[n+1:])}, nil
		case "barman-wal-restore":
			tool, err := readBarman(words[n+1:])
			if err != nil {
				return Backup{}, err
			}
			return Backup{Tool: "Barman", program: "ssh", tool: tool, silent: true}, nil
		}
	}
	return Backup{}, ErrNoBackup
}

const (
	// silentWait limits the run of a tool that prints no progress.
	silentWait = 24 * time.Hour

	// catalogWait limits listing the available backups.
	catalogWait = 5 * time.Minute
)

// FindBackup returns an error if there is no backup to restore, or the last is known to be of another database system.
// Call it before removing old data to make room for one.
func (d *DataDir) FindBackup(ctx context.Context, b Backup) error {
	system, err := b.tool.lastBackup(d.toolRunner(ctx, b))
	if err != nil {
		return fmt.Errorf("%s shows no backup to restore, and nothing was removed: %w", b.Tool, err)
	}
	if system != "" && b.System != "" && system != b.System {
		return fmt.Errorf("the last backup of %s has the system identifier %s instead of the primary's %s, and "+
			"nothing was removed", b.Tool, system, b.System)
	}
	return nil
}

// FindBackup is that of the data directory.
func (r *Rejoin) FindBackup(ctx context.Context, b Backup) error { return r.data.FindBackup(ctx, b) }

func (d *DataDir) toolRunner(ctx context.Context, b Backup) runFunc {
	return func(args []string) (string, error) {
		program, err := d.lookPath(b.program)
		if err != nil {
			return "", err
		}
		ctx, cancel := context.WithTimeout(ctx, catalogWait)
		defer cancel()
		out, err := runner.Run(ctx, runner.Cmd{
			Path: program, Args: args, User: &d.cfg.User, Inherited: d.cfg.ServerEnvironment(),
		})
		if err == nil && out.Code != 0 {
			err = fmt.Errorf("%s ended with exit code %d: %s", filepath.Base(program), out.Code,
				runner.FirstLine(cmp.Or(out.Stderr, out.Stdout)))
		}
		return out.Stdout, err
	}
}

// Restore creates the new data from a backup. After Take only what differs is fetched, if the tool can do that; if the
// tool then fails before changing anything, the data remain usable. The tool is killed after printing nothing for
// stall.
func (r *Rejoin) Restore(ctx context.Context, b Backup, node string, stall time.Duration) error {
	program, err := r.data.lookPath(b.program)
	if err != nil {
		return err
	}
	to := restoreTarget{dir: filepath.Join(r.work, newData), user: r.data.cfg.User.Name, node: node}
	if to.delta, err = r.deltaOf(ctx, b, to.dir); err != nil {
		return err
	}
	var before string
	err = r.data.asUser(func() (err error) {
		before, err = r.clearForRestore(to)
		return err
	})
	if err != nil {
		return err
	}
	said, err := r.data.restore(ctx, b, program, to, stall)
	if said.failed && before != "" {
		err = errors.Join(err, r.data.asUser(func() error {
			if fingerprint(to.dir) != before {
				return nil
			}
			return r.markComplete()
		}))
	}
	return err
}

// Restore fills the empty data directory itself from a backup. It leaves no file that says how to start.
func (d *DataDir) Restore(ctx context.Context, b Backup, node string, stall time.Duration) error {
	program, err := d.lookPath(b.program)
	if err != nil {
		return err
	}
	to := restoreTarget{dir: d.cfg.DataDir, user: d.cfg.User.Name, node: node}
	if _, err := d.restore(ctx, b, program, to, stall); err != nil {
		return err
	}
	return d.asUser(func() error { return safefile.RemoveEntries(to.dir, isStartupFile) })
}

// RestoreCommand returns the command that restores the last backup into an empty directory of a node's user.
func (b Backup) RestoreCommand(dir, user, node string) (program string, args []string) {
	return b.program, b.tool.restoreArgs(restoreTarget{dir: dir, user: user, node: node})
}

func (d *DataDir) restore(
	ctx context.Context, b Backup, program string, to restoreTarget, stall time.Duration,
) (toolOutput, error) {
	if b.silent {
		stall = silentWait
	}
	var said toolOutput
	err := d.fill(ctx, to.dir, stall, func() (err error) { // Barman syncs nothing
		said, err = d.runWatched(ctx, program, b.tool.restoreArgs(to), nil, stall, readRestoreOutput)
		return err
	})
	return said, err
}

// deltaOf reports whether the restore can start from the data that Take moved. If not, those must be removed, so it
// checks that a backup exists. pgBackRest rejects a directory without PG_VERSION.
func (r *Rejoin) deltaOf(ctx context.Context, b Backup, dir string) (delta deltaRestore, err error) {
	var taken, versioned bool
	err = r.data.asUser(func() error {
		_, missing := os.Lstat(filepath.Join(dir, "PG_VERSION"))
		taken, versioned = isMarkedComplete(r.work), missing == nil
		return nil
	})
	if err != nil || !taken {
		return delta, err
	}
	if versioned {
		if delta, err = b.tool.delta(r.data.toolRunner(ctx, b)); err != nil || delta.possible {
			return delta, err
		}
	}
	return delta, r.FindBackup(ctx, b)
}

// clearForRestore prepares a directory that the tool accepts, and returns the fingerprint of any data in it. It runs as
// the system user.
func (r *Rejoin) clearForRestore(to restoreTarget) (string, error) {
	if !to.delta.possible {
		if err := r.removeNew(); err != nil {
			return "", err
		}
		return "", os.Mkdir(to.dir, 0o700)
	}
	// A crashed server leaves this file, and pgBackRest would take it for a running one. Take has checked that none
	// runs.
	if err := os.Remove(filepath.Join(to.dir, "postmaster.pid")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return fingerprint(to.dir), r.unmarkComplete()
}

// fingerprint returns a hash that changes when a file below dir is created, removed or written; empty on an error.
func fingerprint(dir string) string {
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var s syscall.Stat_t
		if err == nil && !entry.IsDir() {
			err = syscall.Lstat(path, &s)
		}
		fmt.Fprintf(sum, "%q %d %d %d\n", path, s.Ino, s.Size, s.Ctim.Nano())
		return err
	})
	if err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// lookPath returns the path of a program as restore_command would find it.
func (d *DataDir) lookPath(name string) (string, error) {
	if filepath.IsAbs(name) {
		return name, nil
	}
	for _, dir := range filepath.SplitList(runner.Variable(d.cfg.ServerEnvironment(), "PATH")) {
		if path := filepath.Join(dir, name); filepath.IsAbs(path) && d.asUser(func() error {
			return datadir.CheckExecutable(path)
		}) == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed, or not in the PATH", name)
}

// readRestoreOutput reads a restore's output and calls alive for each line. It drops pgBackRest's progress lines, which
// would hide its error.
func readRestoreOutput(output *os.File, alive func()) (said toolOutput) {
	lines := bufio.NewScanner(output)
	for lines.Split(splitLines); lines.Scan(); alive() {
		if line := lines.Text(); !strings.Contains(line, " INFO: ") && !strings.Contains(line, " DETAIL: ") {
			said.keep(strings.TrimSpace(line))
		}
	}
	return said
}
