package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// Runner runs another command of this program.
type Runner func(context.Context, cli.Process) cli.ExitCode

func Command(run Runner) cli.Command { return commandBelow("", run) }

// commandBelow is Command for a machine whose files and programs are below root.
func commandBelow(root string, run Runner) cli.Command {
	return cli.Command{
		Name:    "report",
		Purpose: "pack this node's state, configuration and logs for a bug report, without passwords or user data",
		Example: "pgsqlms report                     # with the logs of the last 30 minutes\n" +
			"pgsqlms report --at 03:12          # with those from 02:42 to 03:42\n" +
			"pgsqlms report --at '2027-01-04 03:12' --span 2h --file /root/failover.tar.gz\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			at := f.String("at", "now", "`time` of the incident, as in '2027-01-04 03:12' or 03:12; by default now")
			span := f.Duration("span", 30*time.Minute, "`time` to cover before and after --at; by default 30m")
			size := f.String("max-size", "20MB", "largest unpacked `size`, 256kB to 200MB; by default 20MB")
			file := f.String("file", "", "`path` of the new archive; by default pgsqlms-report-NODE-TIME.tar.gz")
			userData := f.Bool("with-user-data", false, "keep the statements and values that PostgreSQL's log quotes")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				w, err := windowOf(*at, *span, *size, c.Now())
				if err == nil && f.Changed("file") {
					err = checkFile(ctx, *file)
				}
				if err != nil {
					return cli.ExitUsage, cli.Usagef("%w", err)
				}
				return (&collector{Call: c, root: root, run: run, window: w, userData: *userData}).report(ctx, *file)
			}
		},
	}
}

// The limits of the flags. While a log is read, it may take twice the size in memory.
const (
	leastSize = 256 << 10
	mostSize  = 200 << 20
	mostSpan  = 30 * 24 * time.Hour
)

func windowOf(at string, span time.Duration, size string, now time.Time) (window, error) {
	t, understood := parseTyped(at, now)
	bytes, _ := parameters.Size(size)
	switch {
	case !understood:
		return window{}, fmt.Errorf("--at: found %q, expected a time such as '2027-01-04 03:12', "+
			"2027-01-04T03:12:30+01:00 or 03:12", at)
	case t.After(now.Add(time.Minute)):
		return window{}, fmt.Errorf("--at: found %s, expected a time up to now, %s", console.Time(t), console.Time(now))
	case span < time.Second || span > mostSpan:
		return window{}, fmt.Errorf("--span: found %s, expected a time from 1s to 720h, as in 30m", span)
	case bytes < leastSize || bytes > mostSize:
		return window{}, fmt.Errorf("--max-size: found %q, expected a size from 256kB to 200MB", size)
	}
	return window{at: t, from: t.Add(-span), to: t.Add(span), most: int(bytes)}, nil
}

// checkFile returns why the archive could not be created.
func checkFile(ctx context.Context, path string) error {
	_, err := within(ctx, fileWait, path, func(context.Context) (struct{}, error) {
		return struct{}{}, cli.CheckNewFile("--file", path)
	})
	if ctx.Err() != nil { // the caller reports an interruption
		return nil
	}
	return err
}

func (c *collector) report(ctx context.Context, file string) (cli.ExitCode, error) {
	s := survey.NewSurveyor(c.Environ, c.Resource)
	s.CIBFile = c.root + s.CIBFile
	f, err := s.Begin(ctx, c.Now())
	if cli.IsUsage(err) {
		return cli.ExitUsage, err
	}
	host, _ := os.Hostname() // the name is only a label
	c.view = View{Node: cmp.Or(f.Node, host), Taken: f.Taken, From: c.from, To: c.to, Warning: warning(c.userData)}
	name := "pgsqlms-report-" + journal.FileName(c.view.Node) + f.Taken.Format("-20060102-150405")
	c.view.File = cmp.Or(file, name+".tar.gz")
	if err := checkFile(ctx, c.view.File); err != nil {
		return cli.ExitUnknown, err
	}
	c.collect(ctx, s, f, err)
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	archive, err := c.pack(name)
	if err == nil {
		_, err = within(ctx, logWait, c.view.File, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, create(ctx, c.view.File, archive)
		})
	}
	if err != nil {
		return cli.ExitUnknown, fmt.Errorf("the archive was not written: %w", err)
	}
	c.view.Bytes = len(archive)
	if err := c.Print(c.view, c.view.text); err != nil {
		return cli.ExitUnknown, err
	}
	return cli.ExitWell, nil
}

// create writes a new file that only its owner can read. It removes the file if that fails or is interrupted.
func create(ctx context.Context, path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = cmp.Or(err, f.Sync(), f.Close(), ctx.Err()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
