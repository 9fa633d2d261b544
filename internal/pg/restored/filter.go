package restored

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/hook"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// A server may be started with a filter as its restore_command: this program, which runs the configured command. The
// filter has two jobs, and its options choose among them.
//
// It withholds partial segments. A standby asks restore_command first, and replaces its own file by what it gets
// (KeepFileRestoredFromArchive in xlogarchive.c). A partial segment from a receiver that is behind would destroy WAL
// that the standby has confirmed, or even replayed.
//
// It lets the agent pause the command. Nothing else can end a call: a command that dies by a signal takes the standby
// down (RestoreArchivedFile in xlogarchive.c), and a reload takes effect only after the call.

// FilterArgument is the first argument of this program as that filter. %f and %p follow.
const FilterArgument = "restore-complete"

// The options are environment variables. A running server keeps its restore_command during an upgrade, so their names
// must not change.
const (
	pauseVariable   = "PGSQLMS_PAUSE_FILE"
	partialVariable = "PGSQLMS_PASS_PARTIAL"
)

// pauseCheckInterval is how often a running call looks for a pause.
const pauseCheckInterval = 20 * time.Millisecond

// FilterOptions choose what the filter does.
type FilterOptions struct {
	// PauseFile pauses the command until that file's modification time, which lies in the future. Every file then
	// counts as missing, and PostgreSQL looks in pg_wal and asks the primary. It is empty for no pauses.
	PauseFile string

	PassesPartial bool // partial segments are not withheld
}

// lastHarmlessCode is the highest exit code that PostgreSQL takes for a missing file. A higher one shuts a standby down
// (RestoreArchivedFile in xlogarchive.c), and so all that ask the same archive. Commits may wait for them.
const lastHarmlessCode = 125

// Hook is the filter as a hook. It turns every failure into a missing file, also one of this program itself.
var Hook = hook.Hook{Setting: Setting, Suffix: " " + FilterArgument + " %f %p || exit 1"}

// Command returns the value of restore_command that calls the filter.
func (o FilterOptions) Command() (string, error) {
	line, err := Hook.Command()
	if o.PassesPartial {
		line = partialVariable + "=1 " + line
	}
	if o.PauseFile != "" {
		// The shell answers during a pause: this program would start some thirty times in a switchover, which makes
		// that a quarter longer on slow CPUs. The modification time of /proc/self is when the shell first looks at it.
		line = "test ! " + o.PauseFile + " -nt /proc/self && " + pauseVariable + "=" + o.PauseFile + " " + line
		err = errors.Join(err, hook.CheckPath(o.PauseFile))
	}
	return line, err
}

// WithholdsPartial reports whether a value of restore_command calls the filter, and has it withhold partial segments.
func WithholdsPartial(value string) bool {
	return Hook.Is(value) && !strings.Contains(value, partialVariable+"=")
}

// Filter is the body of the filter, and returns its exit code. PostgreSQL runs it in the data directory.
func Filter(ctx context.Context, name, path string) (code int, err error) {
	o := FilterOptions{PauseFile: os.Getenv(pauseVariable), PassesPartial: os.Getenv(partialVariable) != ""}

	// A shutdown signals the process group of the startup process. The configured command has a group of its own.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGINT)
	defer stop()
	if name == trialName {
		return runTrial(ctx)
	}
	go o.cancelOnPause(ctx, stop)
	code, err = runConfigured(ctx, name, path)
	if ctx.Err() != nil {
		return codeAbsent, nil // PostgreSQL removes what the command has written before its next call
	}
	if code > lastHarmlessCode {
		return codeAbsent, fmt.Errorf("restore_command has exited with %d; the file counts as missing, and the "+
			"server keeps running", code)
	}
	if _, notSegment := wal.TimelineOfSegment(name); code != 0 || o.PassesPartial || notSegment != nil {
		return code, err
	}
	data, err := safefile.Read(path, wal.MaxSegmentSize)
	if err != nil {
		return codeAbsent, err
	}
	if c, err := walfile.ReadSegment(data); err != nil || !c.Complete {
		return codeAbsent, errors.Join(err, os.Remove(path))
	}
	return 0, nil
}

func (o FilterOptions) isPaused() bool {
	info, err := os.Stat(o.PauseFile)
	return err == nil && info.ModTime().After(time.Now())
}

func (o FilterOptions) cancelOnPause(ctx context.Context, cancel func()) {
	for runner.Pause(ctx, pauseCheckInterval) == nil {
		if o.isPaused() {
			cancel()
		}
	}
}

// runConfigured runs the administrator's own restore_command, if there is one.
func runConfigured(ctx context.Context, name, path string) (code int, err error) {
	line, err := configuredCommand(ctx)
	if err != nil || line == "" {
		return codeAbsent, err
	}
	return run(ctx, line, name, path)
}

func run(ctx context.Context, line, name, path string) (code int, err error) {
	cmd := datadir.WALCommand(line, name, path)
	cmd.Dir, cmd.Inherited, cmd.Stdout, cmd.Stderr = ".", os.Environ(), os.Stdout, os.Stderr
	result, err := runner.Run(ctx, cmd)
	if err != nil {
		return codeAbsent, err
	}
	return result.Code, nil
}

// lastCommandFile has the command that was read last, in the data directory. Backups and pg_rewind skip such a name.
const lastCommandFile = "pgsql_tmp.pgsqlms-restore-command"

// configuredCommand returns the command in the configuration files. While those have an error, it returns the command
// that was read last, as PostgreSQL keeps its settings then.
func configuredCommand(ctx context.Context) (string, error) {
	line, err := Hook.Configured(ctx)
	last, lastErr := safefile.Read(lastCommandFile, safefile.MaxLarge)
	switch {
	case err != nil && lastErr == nil:
		return string(last), nil
	case err == nil && line != string(last):
		_ = safefile.ReplaceWithMode(lastCommandFile, line, 0o600) // it only helps after a later mistake
	}
	return line, err
}
