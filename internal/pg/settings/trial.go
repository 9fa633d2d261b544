package settings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/serverlog"
	"pgsqlms/internal/secret"
)

// RejectedError is PostgreSQL's reason not to start with a configuration.
type RejectedError struct{ Reason string }

func (e *RejectedError) Error() string { return e.Reason }

// maxReason is the length at which a reason is cut.
const maxReason = 300

// trialOptions make a postmaster give up after it has checked its settings and loaded its libraries and certificates, and before
// it allocates anything (PostmasterMain in postmaster.c). It cannot have huge pages with System V memory. PostgreSQL 12 opens its
// sockets first, and has none. The values that these options override are checked nevertheless.
var trialOptions = []string{
	"shared_memory_type=sysv", "huge_pages=on", "listen_addresses=", "unix_socket_directories=",
	serverlog.EnglishOnly, "log_destination=stderr", "logging_collector=off", "log_line_prefix=", "log_error_verbosity=default",
	"log_min_messages=debug3",
}

// The messages with which a trial that has passed ends.
const (
	memoryMessage = "invoking IpcMemoryCreate(size="
	socketMessage = "no socket created for listening"
)

// try finds out whether the instance would start with that postgresql.auto.conf, in which the named settings have changed. It
// returns a RejectedError if not. postgres -C would not do: it loads no library, and checks no setting against another.
func try(ctx context.Context, c pg.Config, file autoConf, changed []string) error {
	args, err := pg.SplitOptions(c.StartOpts)
	if err != nil {
		return err
	}
	var dir string
	defer command.AsUser(c.User, func() error { return os.RemoveAll(dir) }) //nolint:errcheck // a temporary directory
	err = command.AsUser(c.User, func() (err error) {
		if dir, err = os.MkdirTemp("/tmp", "pgsqlms-trial-"); err != nil {
			return err
		}
		return fillTrialDir(dir, c.DataDir, file)
	})
	if err != nil {
		return fmt.Errorf("cannot prepare a trial start: %w", err)
	}
	args = append([]string{"-D", c.PGData}, args...)
	for _, option := range append([]string{"data_directory=" + dir}, trialOptions...) {
		args = append(args, "-c", option)
	}
	out, err := command.Run(ctx, command.Cmd{Path: c.Program("postgres"), Args: args, User: &c.User, Inherited: c.ServerEnvironment()})
	if err != nil {
		return fmt.Errorf("trial start: %w", err)
	}
	if err := judgeTrial(strings.ReplaceAll(out.Stderr, dir, c.DataDir), changed, physicalMemory()); err != nil {
		return err
	}
	return checkLateSteps(ctx, c, dir, changed)
}

// judgeTrial reads the output of a trial. A wrong value for a library's setting is only a warning there. memory is the machine's
// in bytes, or 0 if unknown.
func judgeTrial(output string, changed []string, memory uint64) error {
	var said []string
	warned := false
	for line := range strings.Lines(output) {
		level, text, _ := strings.Cut(strings.TrimSpace(line), ":  ")
		size, allocates := strings.CutPrefix(text, memoryMessage)
		switch {
		case strings.HasPrefix(line, "\t"): // continues a message, such as the debug message with the environment
		case (allocates || text == socketMessage) && warned:
			return rejected(said)
		case allocates:
			if bytes, _ := strconv.ParseUint(strings.TrimSuffix(size, ")"), 10, 64); memory > 0 && bytes > memory {
				return rejected([]string{"it needs " + console.Bytes(bytes) + " of shared memory, and the node has " + console.Bytes(memory)})
			}
			return nil
		case text == socketMessage:
			return nil
		case level == "DEBUG", strings.HasSuffix(text, "contains errors"), text == "database system is shut down":
		case text == "":
			said = append(said, level)
		default:
			said = append(said, strings.TrimSuffix(text, "."))
			warned = warned || level == "WARNING" && slices.ContainsFunc(changed, func(name string) bool { return strings.Contains(text, `"`+name+`"`) })
		}
	}
	if len(said) == 0 {
		return errors.New("a trial start has ended without a message")
	}
	return rejected(said)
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
