package pg

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"pgsqlms/internal/pg/serverlog"
	"pgsqlms/internal/sys/runner"
)

// RunOnCopy runs a statement in some databases of a small, stopped instance, and returns its first error. It uses a
// temporary copy without the instance's configuration, because even single-user mode writes to the data.
func (i *Instance) RunOnCopy(ctx context.Context, sql string, databases ...string) error {
	var dir string
	var input *os.File
	defer i.AsUser(func() error { return os.RemoveAll(dir) }) //nolint:errcheck // a temporary directory
	if err := i.AsUser(func() (err error) {
		if dir, err = os.MkdirTemp("/tmp", "pgsqlms-trial-"); err == nil {
			input, err = os.CreateTemp(dir, "sql")
		}
		return err
	}); err != nil {
		return err
	}
	defer input.Close()
	run := func(program string, args ...string) error {
		out, err := runner.Run(ctx, runner.Cmd{Path: program, Args: args, User: &i.cfg.User, Stdin: input})
		if err == nil && out.Code != 0 {
			err = errors.New(cmp.Or(serverlog.ExitReason(out.Stderr), program+" has failed: "+out.Stderr))
		}
		return err
	}
	data := filepath.Join(dir, "data")
	_, err := input.WriteString(sql)
	if err == nil {
		err = run("/bin/cp", "-RLpT", i.cfg.DataDir, data)
	}
	for _, database := range databases {
		if _, unread := input.Seek(0, io.SeekStart); err != nil || unread != nil {
			return errors.Join(err, unread)
		}
		err = run(i.cfg.Program("postgres"), "--single", "-F", "-j", "-D", data, "-c", "config_file=/dev/null", "-c",
			"exit_on_error=on", "-c", "shared_buffers=1MB", "-c", serverlog.EnglishOnly, database)
	}
	return err
}
