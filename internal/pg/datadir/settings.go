package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"pgsqlms/internal/pg/serverlog"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/shellwords"
)

// RecoveryTargets are the settings that end a recovery before the end of the WAL.
var RecoveryTargets = []string{
	"recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
}

// Settings asks `postgres -C` for the values a start would use, with pgdata's configuration and start_opts. The server
// need not run. Each name is a program run of some ten milliseconds; they run concurrently.
//
// A value may hold a password, as primary_conninfo does: keep it out of logs.
func (d *Dir) Settings(ctx context.Context, names ...string) (map[string]string, error) {
	values, errs := make([]string, len(names)), make([]error, len(names))
	var running sync.WaitGroup
	for n, name := range names {
		running.Go(func() { values[n], errs[n] = d.Setting(ctx, name) })
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, first(errs)
	}
	settings := make(map[string]string, len(names))
	for n, name := range names {
		settings[name] = values[n]
	}
	return settings, nil
}

// first returns the first error. They usually all say that the configuration cannot be read.
func first(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// Setting is Settings for one name.
func (d *Dir) Setting(ctx context.Context, name string) (string, error) {
	args, err := d.ServerArgs("-c", serverlog.EnglishOnly, "-C", name)
	if err != nil {
		return "", err
	}
	out, err := runner.Run(ctx, runner.Cmd{Path: d.cfg.Program("postgres"), Args: args, User: &d.cfg.User})
	if err != nil {
		return "", fmt.Errorf("cannot find out setting %s: %w", name, err)
	}
	if out.Code != 0 {
		return "", &StartupError{
			Message: cmp.Or(serverlog.ExitReason(out.Stderr),
				fmt.Sprintf("postgres -C %s ended with exit code %d", name, out.Code)),
		}
	}
	// A complete answer ends with a newline. On a very busy machine the output may be cut short after the program has
	// exited.
	value, whole := strings.CutSuffix(out.Stdout, "\n")
	if !whole {
		return "", fmt.Errorf("cannot find out setting %s: the answer was not read to its end: %w", name,
			context.DeadlineExceeded)
	}
	return value, nil
}

// ServerArgs returns the server's command-line arguments, followed by more.
func (d *Dir) ServerArgs(more ...string) ([]string, error) {
	options, err := SplitOptions(d.cfg.StartOpts)
	if err != nil {
		return nil, err
	}
	args := append([]string{"-D", d.cfg.PGData}, options...)
	return append(args, more...), nil
}

// SplitOptions splits start_opts into arguments by the rules of the shell for words, quotes and backslashes. No shell
// ever sees them: what one would expand or act on, $ and ` outside single quotes, ; & | < > ( ) and line ends outside
// any, and ~ and # at the beginning of a word, is refused instead of being interpreted differently than an
// administrator expects. * and ? stand for themselves, as they do in a shell when no file matches.
func SplitOptions(s string) ([]string, error) {
	words, err := shellwords.Split(s)
	if err != nil {
		return nil, fmt.Errorf("start_opts: %w", err)
	}
	return words, nil
}
