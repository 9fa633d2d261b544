package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

// The timeouts of the sources. Each stretches to --query-timeout.
const (
	fileWait    = 5 * time.Second // for small files, or a program's version
	logWait     = 20 * time.Second
	commandWait = 30 * time.Second // commands keep a shorter one, unless the agent's journal is on hung storage
)

// within gives up on a source when its time is over, even if its storage hangs. So do must share nothing with its
// caller.
func within[T any](
	ctx context.Context, wait time.Duration, what string, do func(context.Context) (T, error),
) (nothing T, err error) {
	if ctx.Err() != nil {
		return nothing, ctx.Err()
	}
	ctx, cancel := runner.WithTimeout(ctx, wait)
	defer cancel()
	return survey.Within(ctx, nil, what, func() (T, error) { return do(ctx) })
}

// collector makes one report.
type collector struct {
	*cli.Call
	window
	root string
	run  Runner

	userData bool // PostgreSQL's log keeps rows and statements

	filter secret.Filter
	parts  []part
	view   View
}

// part is a file of the archive. Its text has no secret.
type part struct {
	Item
	text string
	log  *excerpt // instead of text
}

func (c *collector) add(name, source, text string) {
	if text != "" {
		c.parts = append(c.parts, part{Name: name, Source: source, text: text})
	}
}

// miss notes an error as the reason why something is missing, and reports whether there is one.
func (c *collector) miss(what string, err error) bool {
	if err != nil {
		const longest = 400
		why := console.Clean(c.filter.HideLines(err.Error()))
		c.view.Missing = append(c.view.Missing, Missing{what, console.Clip(why, longest)})
	}
	return err != nil
}

// collect collects all parts. surveyErr is the error of the survey f.
func (c *collector) collect(ctx context.Context, s survey.Surveyor, f survey.Survey, surveyErr error) {
	instance, err := survey.Instance{}, surveyErr
	if f.Resource.Name != "" {
		instance, err = s.Open(ctx, f.Resource)
	}
	var server serverFiles
	if err == nil {
		server, err = within(ctx, fileWait, instance.DataDir, func(context.Context) (serverFiles, error) {
			return readServerFiles(instance), nil
		})
	}
	corosync := c.readFile(ctx, "Corosync's configuration", crm.CorosyncFile)
	sbd := c.readFile(ctx, "sbd's configuration", "/etc/default/sbd", "/etc/sysconfig/sbd")
	c.addConfiguration(f, server, corosync, sbd)
	c.miss("PostgreSQL's settings and log", err)
	c.addVersions(ctx, instance)
	for _, line := range []string{"status", "check --verbose", "explain --verbose", "history --verbose"} {
		c.addCommand(ctx, line)
	}
	c.addLogs(ctx, f.Resource.Name, instance, server, corosync)
}

// file is the path and the text of a file.
type file struct{ path, text string }

// readFile reads the first of root's files that exists. Without one, the path is empty.
func (c *collector) readFile(ctx context.Context, what string, paths ...string) file {
	root := c.root
	f, err := within(ctx, fileWait, paths[0], func(context.Context) (file, error) {
		for _, path := range paths {
			if text, err := os.ReadFile(root + path); err == nil {
				return file{path, string(text)}, nil
			} else if !errors.Is(err, fs.ErrNotExist) {
				return file{}, err
			}
		}
		return file{}, fmt.Errorf("there is no %s", strings.Join(paths, " or "))
	})
	c.miss(what, err)
	return f
}

func (c *collector) addVersions(ctx context.Context, i survey.Instance) {
	text := "pgsqlms " + c.Version + "\n" + c.readFile(ctx, "the kernel's version", "/proc/version").text
	for line := range strings.Lines(c.readFile(ctx, "the system's version", "/etc/os-release").text) {
		if name, found := strings.CutPrefix(line, "PRETTY_NAME="); found {
			text += strings.ReplaceAll(name, `"`, "")
		}
	}
	sbin := cmp.Or(runner.Variable(c.Environ, "HA_SBIN_DIR"), crm.DefaultSbinDir)
	programs := []runner.Cmd{
		{Path: sbin + "/pacemakerd", Args: []string{"--version"}}, {Path: sbin + "/corosync", Args: []string{"-v"}},
	}
	if i.BinDir != "" {
		postgres := runner.Cmd{Path: i.BinDir + "/postgres", Args: []string{"--version"}, User: &i.User}
		programs = append(programs, postgres)
	}
	for _, program := range programs {
		out, err := within(ctx, fileWait, program.Path, func(ctx context.Context) (runner.Result, error) {
			return runner.Run(ctx, program)
		})
		if name := filepath.Base(program.Path); !c.miss("the version from "+name, err) {
			text += "\n" + name + " " + program.Args[0] + ":\n" + out.Stdout + out.Stderr
		}
	}
	c.add("versions.txt", "the programs", c.filter.HideLines(text))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// addCommand adds the output of one of this program's commands.
func (c *collector) addCommand(ctx context.Context, line string) {
	args := strings.Fields(line + " --query-timeout " + c.Patience.String())
	if c.Resource != "" {
		args = append(args, "--resource", c.Resource)
	}
	process, run := cli.Process{Args: args, Environ: c.Environ, Version: c.Version}, c.run
	r, err := within(ctx, max(commandWait, 10*c.Patience), args[0], func(ctx context.Context) (runner.Result, error) {
		var stdout, stderr strings.Builder
		process.Stdout, process.Stderr = &stdout, &stderr
		code := int(run(ctx, process))
		return runner.Result{Code: code, Stdout: stdout.String(), Stderr: stderr.String()}, nil
	})
	if err == nil && r.Stdout == "" {
		err = fmt.Errorf("exit code %d: %s", r.Code, strings.TrimSpace(r.Stderr))
	}
	if name := args[0] + ".txt"; !c.miss(name, err) {
		c.add(name, fmt.Sprintf("pgsqlms %s: exit code %d", line, r.Code), c.filter.HideLines(r.Stdout+r.Stderr))
	}
}
