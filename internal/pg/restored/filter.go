package restored

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/wal"
)

// A standby asks restore_command first, and replaces its own file by what it gets (KeepFileRestoredFromArchive in xlogarchive.c).
// A partial segment from a receiver that is behind would destroy WAL that the standby has confirmed, or even replayed. So such
// a server is started with a filter as its restore_command: this program, which runs the configured command, and passes on no
// partial segment.

// FilterArgument is the first argument of this program as that filter. %f and %p follow.
const FilterArgument = "restore-complete"

// filterSuffix ends the filter's command line. Exit codes above 125 would shut the server down.
const filterSuffix = " " + FilterArgument + " %f %p || exit 1"

// FilterCommand returns the value of restore_command that calls the filter. It has no quotes, which pg_ctl restart would drop.
func FilterCommand() (string, error) {
	program, err := os.Executable()
	if err == nil && strings.ContainsAny(program, " \t\n\"'`$\\%;&|<>()") {
		err = fmt.Errorf("found this program at %q, expected a path without spaces and without the special characters of a shell", program)
	}
	return program + filterSuffix, err
}

// IsFilter reports whether a value of restore_command calls the filter.
func IsFilter(value string) bool { return strings.HasSuffix(value, filterSuffix) }

// Filter is the body of the filter, and returns its exit code. PostgreSQL runs it in the data directory.
func Filter(ctx context.Context, name, path string) (code int, err error) {
	line, err := configured(ctx)
	if err != nil || line == "" {
		return codeAbsent, err
	}
	cmd := pg.WALCommand(line, name, path)
	cmd.Dir, cmd.Inherited, cmd.Stdout, cmd.Stderr = ".", os.Environ(), os.Stdout, os.Stderr
	result, err := command.Run(ctx, cmd)
	if err != nil {
		return codeAbsent, err
	}
	if _, notSegment := wal.TimelineOfSegment(name); result.Code != 0 || notSegment != nil {
		return result.Code, nil
	}
	data, err := safefile.Read(path, maxSegmentSize)
	if err != nil {
		return codeAbsent, err
	}
	if c, err := walfile.ReadSegment(data); err != nil || !c.Complete {
		return codeAbsent, errors.Join(err, os.Remove(path))
	}
	return 0, nil
}

// configured returns the restore_command that the server in the working directory would have without the filter. It is read for
// each file, so that a change needs no restart, and a password in it is on no server's command line.
func configured(ctx context.Context) (string, error) {
	pidFile, err := safefile.Read("postmaster.pid", safefile.MaxLarge)
	if err != nil {
		return "", err
	}
	pid, _, _ := strings.Cut(string(pidFile), "\n")
	line, err := safefile.Read("/proc/"+pid+"/cmdline", safefile.MaxLarge)
	if err != nil {
		return "", err
	}
	args := strings.Split(strings.TrimRight(string(line), "\x00"), "\x00")
	if n := slices.IndexFunc(args, IsFilter); n > 1 {
		args = slices.Delete(args, n-1, n+1)
	}
	result, err := command.Run(ctx, command.Cmd{Path: args[0], Args: append(args[1:], "-C", setting)})
	value, whole := strings.CutSuffix(result.Stdout, "\n")
	if err == nil && (result.Code != 0 || !whole || IsFilter(value)) {
		err = fmt.Errorf("postgres -C %s has not given the configured value: %s", setting, command.FirstLine(result.Stderr))
	}
	return value, err
}
