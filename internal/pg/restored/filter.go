package restored

import (
	"context"
	"errors"
	"os"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/hook"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/wal"
)

// A standby asks restore_command first, and replaces its own file by what it gets (KeepFileRestoredFromArchive in
// xlogarchive.c). A partial segment from a receiver that is behind would destroy WAL that the standby has confirmed, or
// even replayed. So such a server is started with a filter as its restore_command: this program, which runs the
// configured command, and passes on no partial segment.

// FilterArgument is the first argument of this program as that filter. %f and %p follow.
const FilterArgument = "restore-complete"

// filter is the hook. Exit codes above 125 would shut the server down.
var filter = hook.Hook{Setting: setting, Suffix: " " + FilterArgument + " %f %p || exit 1"}

// FilterCommand returns the value of restore_command that calls the filter.
func FilterCommand() (string, error) { return filter.Command() }

// IsFilter reports whether a value of restore_command calls the filter.
func IsFilter(value string) bool { return filter.Is(value) }

// Filter is the body of the filter, and returns its exit code. PostgreSQL runs it in the data directory.
func Filter(ctx context.Context, name, path string) (code int, err error) {
	line, err := filter.Configured(ctx)
	if err != nil || line == "" {
		return codeAbsent, err
	}
	cmd := datadir.WALCommand(line, name, path)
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
