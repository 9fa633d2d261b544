package settings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/serverlog"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

// RejectedError is PostgreSQL's reason not to start with a configuration.
type RejectedError struct{ Reason string }

func (e *RejectedError) Error() string { return e.Reason }

// maxReason is the length at which a reason is cut.
const maxReason = 300

// trialOptions keep a trial away from the sockets and the log of the running server. Without a socket, the postmaster
// gives up before it starts any process (PostmasterMain in postmaster.c). The values that options override are checked
// nevertheless.
var trialOptions = []string{
	"listen_addresses=", "unix_socket_directories=", serverlog.EnglishOnly, "log_destination=stderr",
	"logging_collector=off", "log_line_prefix=", "log_error_verbosity=default",
}

// untilMemory make the postmaster give up earlier: it checks its settings, loads its libraries and certificates, and
// says how much memory it would allocate. It cannot have huge pages with System V memory. PostgreSQL 12 misses its
// sockets before that.
var untilMemory = []string{"shared_memory_type=sysv", "huge_pages=on", "log_min_messages=debug3"}

// The messages with which a trial that has passed ends.
const (
	memoryMessage = "invoking IpcMemoryCreate(size="
	socketMessage = "no socket created for listening"
)

// trialServer is a server with the instance's configuration, and a data directory of its own.
type trialServer struct {
	pg.Config
	dir     string
	changed []string // the settings that are tried; nil for all
	memory  uint64   // the bytes of shared memory that a start needs; 0 if unknown
}

// try finds out whether the instance would start with that postgresql.auto.conf, in which the named settings have
// changed. It returns a RejectedError if not. postgres -C would not do: it loads no library, and checks no setting
// against another.
func try(ctx context.Context, c pg.Config, place trialPlace, file autoConf, changed []string) error {
	return withTrialDir(c, place, file, func(dir string) error {
		return trialServer{Config: c, dir: dir, changed: changed}.check(ctx)
	})
}

// withTrialDir calls use with a temporary data directory that has this postgresql.auto.conf.
func withTrialDir(c pg.Config, place trialPlace, file autoConf, use func(dir string) error) error {
	var top, dir string
	defer runner.AsUser(c.User, func() error { return os.RemoveAll(top) }) //nolint:errcheck // a temporary directory
	err := runner.AsUser(c.User, func() (err error) {
		if top, err = place(c.DataDir); err != nil {
			return err
		}
		dir = filepath.Join(top, tempPrefix)
		return fillTrialDir(dir, c.DataDir, file)
	})
	if err != nil {
		return fmt.Errorf("cannot prepare a trial start: %w", err)
	}
	return use(dir)
}

func (s trialServer) check(ctx context.Context) (err error) {
	if s.memory, err = s.start(ctx, runner.Run, untilMemory); err != nil {
		return err
	}
	if has := physicalMemory(); has > 0 && s.memory > has {
		return rejected([]string{"it needs " + console.Bytes(s.memory) + " of shared memory, and the node has " +
			console.Bytes(has)})
	}
	return s.checkLateSteps(ctx)
}

// start runs the postmaster until it gives up, and returns the result of judgeTrial.
func (s trialServer) start(
	ctx context.Context, run func(context.Context, runner.Cmd) (runner.Result, error), options []string,
) (uint64, error) {
	args, err := datadir.SplitOptions(s.StartOpts)
	if err != nil {
		return 0, err
	}
	args = append([]string{"-D", s.PGData}, args...)
	for _, option := range slices.Concat([]string{"data_directory=" + s.dir}, trialOptions, options) {
		args = append(args, "-c", option)
	}
	out, err := run(ctx, runner.Cmd{
		Path: s.Program("postgres"), Args: args, User: &s.User, Inherited: s.ServerEnvironment(),
	})
	if err != nil {
		return 0, fmt.Errorf("trial start: %w", err)
	}
	return judgeTrial(strings.ReplaceAll(out.Stderr, s.dir, s.DataDir), s.changed)
}

// judgeTrial reads the output of a trial, and returns the bytes of shared memory if it names them. A wrong value for a
// library's setting is only a warning there.
//
// A message that is not known counts as a rejection.
func judgeTrial(output string, changed []string) (uint64, error) {
	var said []string
	warned := false
	for line := range strings.Lines(output) {
		level, text, _ := strings.Cut(strings.TrimSpace(line), ":  ")
		size, allocates := strings.CutPrefix(text, memoryMessage)
		switch {
		case strings.HasPrefix(line, "\t"): // continues a message, such as the debug message with the environment
		case (allocates || text == socketMessage) && warned:
			return 0, rejected(said)
		case allocates:
			return strconv.ParseUint(strings.TrimSuffix(size, ")"), 10, 64)
		case text == socketMessage:
			return 0, nil
		case level == "DEBUG", strings.HasSuffix(text, "contains errors"), text == "database system is shut down":
		case text == "":
			said = append(said, level)
		default:
			said = append(said, strings.TrimSuffix(text, "."))
			warned = warned || level == "WARNING" && slices.ContainsFunc(changed, func(name string) bool {
				return strings.Contains(text, `"`+name+`"`)
			})
		}
	}
	if len(said) == 0 {
		return 0, errors.New("a trial start has ended without a message")
	}
	return 0, rejected(said)
}

func rejected(messages []string) error {
	return &RejectedError{console.Clip(console.Clean(secret.Hide(strings.Join(messages, "; "))), maxReason)}
}

// physicalMemory returns the machine's memory in bytes, or 0 if it is unknown.
func physicalMemory() uint64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return info.Totalram * uint64(info.Unit)
}
