package background

import (
	"context"
	"errors"
	"os"
	"slices"

	"pgsqlms/internal/sys/runner"
)

// Program is this program's file, from which every background process is started.
type Program struct {
	Path    string // empty if it is not known
	ownUnit bool
}

// Self returns the program that runs.
func Self() (Program, error) {
	path, err := os.Executable()
	return Program{Path: path}, err
}

// systemdRun is the program that gives a process a systemd unit of its own.
const systemdRun = "/usr/bin/systemd-run"

var ownUnitFlags = []string{"--scope", "--quiet", "--no-ask-password"}

// InOwnUnit returns the program for a process that gets a systemd unit of its own. Without one, systemd kills it with
// the service or session that has started it.
func (p Program) InOwnUnit() Program {
	p.ownUnit = true
	return p
}

// String returns the file that is executed first.
func (p Program) String() string {
	if p.ownUnit {
		return systemdRun
	}
	return p.Path
}

// Start starts a process that outlives the caller. options gives its environment, directory and streams.
func (p Program) Start(ctx context.Context, name Name, options runner.Cmd) error {
	cmd, err := p.command(name, options)
	if err == nil {
		_, err = runner.Start(ctx, cmd)
	}
	return err
}

// Run starts a process and waits for its exit code. It returns when ctx ends, even if a hung disk keeps the process
// from being killed.
func (p Program) Run(ctx context.Context, name Name, options runner.Cmd) (runner.Result, error) {
	cmd, err := p.command(name, options)
	if err != nil {
		return runner.Result{}, err
	}
	return runner.Within(ctx, 0, func() (runner.Result, error) { return runner.Run(ctx, cmd) })
}

func (p Program) command(name Name, cmd runner.Cmd) (runner.Cmd, error) {
	if p.Path == "" {
		return cmd, errors.New("it is not known where this program is")
	}
	cmd.Path, cmd.Args = p.Path, []string{string(name)}
	if p.ownUnit {
		cmd.Path, cmd.Args = systemdRun, slices.Concat(ownUnitFlags, []string{cmd.Path}, cmd.Args)
	}
	return cmd, nil
}
