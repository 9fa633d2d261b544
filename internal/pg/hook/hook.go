// Package hook lets this program stand in for a setting that holds a shell command, such as restore_command. The server
// gets the hook on its command line, and the hook runs the configured command.
package hook

import (
	"context"
	"fmt"
	"os"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// Hook is a setting, and the rest of its value after the path of this program. That has no quotes, which pg_ctl restart
// would drop.
type Hook struct{ Setting, Suffix string }

// Command returns the setting's value.
func (h Hook) Command() (string, error) {
	program, err := os.Executable()
	if err == nil {
		err = CheckPath(program)
	}
	return program + h.Suffix, err
}

// CheckPath fails for a path that cannot stand in the setting's value.
func CheckPath(path string) error {
	if strings.ContainsAny(path, " \t\n\"'`$\\%;&|<>()") {
		return fmt.Errorf("found %q, expected a path without spaces and without the special characters of a shell",
			path)
	}
	return nil
}

// Is reports whether a value calls the hook.
func (h Hook) Is(value string) bool { return strings.HasSuffix(value, h.Suffix) }

// Without returns a server's arguments without those that set the hook.
func (h Hook) Without(args []string) (others []string) {
	for _, arg := range args {
		if h.Is(arg) && len(others) > 0 {
			others = others[:len(others)-1] // its -c
			continue
		}
		others = append(others, arg)
	}
	return others
}

// Configured returns the value that the server in the working directory would have without the hook. It is read for
// each call, so that a change needs no restart, and a password in it is on no server's command line.
func (h Hook) Configured(ctx context.Context) (string, error) {
	program, args, err := Server()
	if err != nil {
		return "", err
	}
	result, err := runner.Run(ctx, runner.Cmd{Path: program, Args: append(h.Without(args), "-C", h.Setting)})
	value, whole := strings.CutSuffix(result.Stdout, "\n")
	if err == nil && (result.Code != 0 || !whole || h.Is(value)) {
		err = fmt.Errorf("postgres -C %s has not given the configured value: %s", h.Setting,
			runner.FirstLine(result.Stderr))
	}
	return value, err
}

// Server returns the command line of the server in the working directory, where PostgreSQL runs every hook.
func Server() (program string, args []string, err error) {
	pidFile, err := safefile.Read("postmaster.pid", safefile.MaxLarge)
	if err != nil {
		return "", nil, err
	}
	pid, _, _ := strings.Cut(string(pidFile), "\n")
	line, err := safefile.Read("/proc/"+pid+"/cmdline", safefile.MaxLarge)
	words := strings.Split(strings.TrimRight(string(line), "\x00"), "\x00")
	return words[0], words[1:], err
}
