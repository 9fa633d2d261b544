package pg

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/limits"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// Launched is a server that was started in the background.
type Launched struct {
	process  *runner.Process
	instance *Instance
	offset   int64 // where its output starts in the log file
	began    time.Time
	logWait  time.Duration // for the logging collector, after the exit

	unapplied []error
}

// Pid returns the postmaster's process ID.
func (l *Launched) Pid() int { return l.process.Pid }

// Unapplied returns what PostgreSQL's own service would have set up and the server runs without, each with the cause.
func (l *Launched) Unapplied() []error { return l.unapplied }

// Exited reports whether the server has exited, and how: nil for exit code 0, a StartupError if its log gives a reason.
// Until then, PostmasterStatus and Connect show its progress. After a failure it waits up to collectorWait for the log
// to be complete.
func (l *Launched) Exited() (bool, error) {
	ended, how := l.process.Exited()
	if how == nil || l.Killed() {
		return ended, how
	}
	if said := l.exitReason(); said != "" {
		return ended, &datadir.StartupError{Message: said, Exit: how}
	}
	return ended, how
}

// Killed reports whether the server was ended by SIGKILL, which leaves nothing in its log.
func (l *Launched) Killed() bool {
	_, how := l.process.Exited()
	return runner.WasKilled(how)
}

// Done returns a channel that is closed when the server has exited.
func (l *Launched) Done() <-chan struct{} { return l.process.Done() }

// Launch starts the server, in a session of its own, and does not wait for it. The server lives on when ctx or this
// process ends. Only a server that could not be started at all is an error here.
//
// It runs postgres itself and not pg_ctl, which hands its -o options to a shell. Like pg_ctl it sets up a new session
// and no input. As the parent, the caller sees at once when the server exits. Its output goes to LogPath, or nowhere: a
// pipe would be inherited by the server and tie us to its lifetime. It starts in the data directory, where it goes
// anyway: so Processes finds it early, and for sure once it has a PostmasterStatus. Placeholders left by SkipTimeline
// are removed first. It gets the OOM score and the limits of PostgreSQL's own service, see package limits.
func (i *Instance) Launch(ctx context.Context) (*Launched, error) {
	// The server itself reports a missing pg_wal.
	if err := i.RemoveSkippedTimelines(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	args, err := i.ServerArgs()
	if err != nil {
		return nil, err
	}
	log, err := i.openLog()
	if err != nil {
		return nil, fmt.Errorf("cannot open the server's log: %w", err)
	}
	var offset int64
	if log != nil {
		defer log.Close()                   // the server has inherited it by then
		offset, _ = log.Seek(0, io.SeekEnd) // at worst an earlier start's error is reported
	}
	settings, unread := serviceSettings(ctx, i)
	uncreated := i.makeStatsDirectory(ctx)
	began := time.Now()
	process, unapplied, err := settings.Start(ctx, runner.Cmd{
		Path: i.cfg.Program("postgres"), Args: args, User: &i.cfg.User, Dir: i.cfg.DataDir,
		Stdout: log, Stderr: log, Inherited: i.cfg.ServerEnvironment(),
	})
	if err != nil {
		return nil, err
	}
	unapplied = slices.DeleteFunc(append(unapplied, unread, uncreated), func(err error) bool { return err == nil })
	return &Launched{process: process, instance: i, offset: offset, began: began, logWait: collectorWait,
		unapplied: unapplied}, nil
}

// RunLimited runs a program under the limits that Launch gives the server. Like Launch, it goes on without those that
// it cannot set.
func (i *Instance) RunLimited(ctx context.Context, c runner.Cmd) (runner.Result, error) {
	settings, _ := serviceSettings(ctx, i)
	c, _ = settings.Limited(ctx, c)
	return runner.Run(ctx, c)
}

// serviceSettings returns what PostgreSQL's own service would set for the postmaster.
func serviceSettings(ctx context.Context, i *Instance) (limits.Settings, error) {
	major, err := i.Version()
	if err != nil {
		return limits.Settings{}, err
	}
	return limits.OfInstance(ctx, major, i.cfg.StartOpts, i.cfg.PGData, i.cfg.DataDir)
}

// openLog opens LogPath for appending, as the system user.
func (i *Instance) openLog() (log *os.File, err error) {
	if i.cfg.LogPath == "" {
		return nil, nil
	}
	err = i.AsUser(func() error {
		log, err = safefile.Open(i.cfg.LogPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		return err
	})
	return log, err
}
