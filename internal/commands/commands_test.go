package commands

import (
	"bytes"
	"context"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// runResult is the exit code and output of a command.
type runResult struct {
	code        cli.ExitCode
	out, errout string
}

func runCommand(t *testing.T, environ []string, args ...string) runResult {
	t.Helper()
	var out, errout bytes.Buffer
	code := Run(t.Context(), cli.Process{Args: args, Environ: environ, Stdout: &out, Stderr: &errout, Version: "v0"})
	return runResult{code, out.String(), errout.String()}
}

// No command has the name of an action, which are Pacemaker's.
func TestActionsStayActions(t *testing.T) {
	for _, action := range metadata.MethodNames() {
		require.False(t, Knows([]string{action}), action)
	}
	require.False(t, Knows(nil))
	require.False(t, Knows([]string{""}))
	require.False(t, Knows([]string{"Status"}))
	for _, c := range commands() {
		require.True(t, Knows([]string{c.Name, "--help"}), c.Name)
	}
}

func TestHelp(t *testing.T) {
	list := runCommand(t, nil, "help")
	require.Equal(t, cli.ExitWell, list.code)
	require.Equal(t, list, runCommand(t, nil, "--help"))
	for _, c := range commands() {
		require.Contains(t, list.out, "pgsqlms "+c.Name)
		require.Contains(t, list.out, c.Purpose)
		for _, nested := range c.Nested {
			require.Contains(t, runCommand(t, nil, c.Name, "--help").out, nested.Purpose)
			long := runCommand(t, nil, c.Name, nested.Name, "--help")
			require.Equal(t, long, runCommand(t, nil, "help", c.Name, nested.Name))
			require.Contains(t, long.out, "example:\n  pgsqlms "+c.Name+" "+nested.Name)
		}
		if len(c.Nested) > 0 {
			continue
		}
		long := runCommand(t, nil, c.Name, "--help")
		require.Equal(t, cli.ExitWell, long.code)
		require.Equal(t, long, runCommand(t, nil, c.Name, "-h"))
		require.Equal(t, long, runCommand(t, nil, "help", c.Name))
		require.Empty(t, long.errout)
		require.Equal(t, c.Formats == nil || len(c.Formats) > 0, strings.Contains(long.out, "--output FORM"))
		for _, word := range []string{c.Purpose, "--resource NAME", "example:\n  pgsqlms " + c.Name, "exit code: 0"} {
			require.Contains(t, long.out, word)
		}
		for line := range strings.Lines(long.out) {
			require.LessOrEqual(t, utf8.RuneCountInString(line), console.MostColumns, line)
		}
	}
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "help", "nonsense").code)
}

// A command that asks before it acts says in its help what it changes.
func TestHelpHasEffectsAndNagiosCodes(t *testing.T) {
	for _, c := range manualOf("", commands()) {
		out := runCommand(t, nil, append(strings.Fields(c.Name), "--help")...).out
		out = strings.Join(strings.Fields(out), " ")
		require.Equal(t, strings.Contains(out, "--yes"), c.Effect != "", c.Name)
		require.Contains(t, out, c.Effect)
		require.NotContains(t, c.Example, "--yes")
		require.Equal(t, c.Name == "status", strings.Contains(out, "2 critical"), c.Name)
	}
}

func TestUsage(t *testing.T) {
	for _, args := range [][]string{
		{"status", "--nonsense"}, {"status", "--output", "xml"}, {"status", "n1"}, {"status", "--watch=0"},
		{"status", "--watch", "0.1"}, {"status", "--watch", "NaN"}, {"status", "--watch", "1", "2"},
		{"status", "--watch", "x\x1b"},
	} {
		got := runCommand(t, nil, args...)
		require.Equal(t, cli.ExitUsage, got.code, args)
		require.Empty(t, got.out)
		require.Contains(t, got.errout, "to do: pgsqlms status --help", args)
		require.Equal(t, 1, strings.Count(got.errout, "\n"))
		require.NotContains(t, got.errout, "\x1b")
	}
}

// Flags may come before and after other arguments.
func TestFlagsAnywhere(t *testing.T) {
	c, err := parse(status.Command(), cli.Process{
		Args: []string{"status", "--watch", "5", "--output=json", "--resource", "r"},
	})
	require.NoError(t, err)
	require.Equal(t, []string{"5"}, c.Operands)
	require.Equal(t, cli.OutputJSON, c.Output)
	require.Equal(t, "r", c.Resource)
	require.True(t, c.Flags.Changed("watch"))
}

// tools creates the fake tools of a cluster with only this node, and returns their environment.
func tools(t *testing.T, cib string) []string {
	t.Helper()
	sbin := t.TempDir()
	if me, err := user.Current(); err == nil && me.Uid != "0" && !strings.Contains(cib, "system_user") {
		// any other user is refused
		cib = strings.Replace(cib, `name="pgdata"`,
			`name="system_user" value="`+me.Username+`"/><nvpair id="p" name="pgdata"`, 1)
	}
	for name, script := range map[string]string{
		"cibadmin": "cat <<'END'\n" + cib + "\nEND", "crm_mon": "exit 102", "crm_node": "echo n1",
	} {
		require.NoError(t,
			commandtest.WriteProgram(filepath.Join(sbin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	return []string{"HA_SBIN_DIR=" + sbin, "PGSQLMS_STATE_DIR=" + t.TempDir()}
}

func TestWhichResource(t *testing.T) {
	wrap := func(resources string) string {
		return `<cib><configuration><nodes><node uname="n1"/></nodes><resources>` + resources +
			`</resources></configuration></cib>`
	}
	got := runCommand(t, tools(t, wrap("")), "status")
	require.Equal(t, cli.ExitUnknown, got.code)
	require.Equal(t,
		"pgsqlms status: the cluster has no resource of ocf:heartbeat:pgsqlms; to do: create one with pgsqlms init\n",
		got.errout)
	two := tools(t,
		wrap(commandtest.Primitive("a", "")+commandtest.Primitive("b", `<nvpair name="pgdata" value="data"/>`)))
	got = runCommand(t, two, "switchover", "--dry-run")
	require.Equal(t, cli.ExitUsage, got.code)
	require.Contains(t, got.errout, "say which with --resource, one of a, b")
	got = runCommand(t, two, "status", "--watch", "--resource", "c")
	require.Equal(t, cli.ExitUsage, got.code)
	require.Contains(t, got.errout, `has no resource "c" of ocf:heartbeat:pgsqlms, found a, b`)
	got = runCommand(t, two, "status", "--resource", "b")
	require.Equal(t, cli.ExitWrong, got.code, "a broken parameter leaves the rest to be shown")
	require.Contains(t, strings.Join(strings.Fields(got.out), " "),
		`parameter pgdata of b: found "data", expected an absolute path`)
}

// A cluster that does not answer is not waited for.
func TestSurveyIsBounded(t *testing.T) {
	t.Parallel()
	environ := tools(t, "")
	sbin := strings.TrimPrefix(environ[0], "HA_SBIN_DIR=")
	for _, name := range []string{"cibadmin", "crm_mon", "crm_node"} {
		require.NoError(t,
			commandtest.WriteProgram(filepath.Join(sbin, name), []byte("#!/bin/sh\nexec sleep 1000\n"), 0o755))
	}
	began := time.Now()
	s := survey.NewSurveyor(environ, "")
	s.CIBFile = filepath.Join(sbin, "cib.xml")
	require.NoError(t, os.WriteFile(s.CIBFile, []byte(commandtest.IsolatedCIB(t, "disk.cib.xml", "nobody")), 0o600))
	f, err := s.Look(t.Context(), began)
	require.NoError(t, err)
	require.True(t, f.FromDisk)
	require.Less(t, time.Since(began), 2*survey.SurveyWait)
	require.False(t, status.Of(f).Well)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out bytes.Buffer
	began = time.Now()
	code := Run(ctx, cli.Process{Args: []string{"status", "--watch"}, Environ: environ, Stdout: &out, Stderr: &out})
	require.Equal(t, cli.ExitUnknown, code)
	require.Less(t, time.Since(began), survey.SurveyWait, "Ctrl-C ends it at once")
}

// An interrupted command says so, and shows nothing.
func TestInterrupted(t *testing.T) {
	environ := tools(t, "")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, args := range [][]string{
		{"status"}, {"check"}, {"explain"}, {"history"}, {"switchover", "--yes"}, {"report"},
	} {
		var out, errout bytes.Buffer
		code := Run(ctx, cli.Process{Args: args, Environ: environ, Stdout: &out, Stderr: &errout})
		require.Equal(t, cli.ExitUnknown, code, args)
		require.Empty(t, out.String(), args)
		require.Regexp(t, "^pgsqlms "+args[0]+": interrupted(, nothing was done)?\n$", errout.String())
	}
}

// An interrupted survey does not count: --watch ends with the exit code of the one before.
func TestWatchEndsAsItsLastLook(t *testing.T) {
	t.Parallel()
	environ := tools(t, commandtest.IsolatedCIB(t, "healthy.cib.xml", "nobody"))
	sbin := strings.TrimPrefix(environ[0], "HA_SBIN_DIR=")
	script := "#!/bin/sh\ncd '" + sbin +
		"'\nif [ -e looked ]; then touch again; exec sleep 1000; fi\ntouch looked; exit 102\n"
	require.NoError(t, commandtest.WriteProgram(filepath.Join(sbin, "crm_mon"), []byte(script), 0o755))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for !commandtest.FileExists(filepath.Join(sbin, "again")) && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
	}()
	var out, errout bytes.Buffer
	code := Run(ctx, cli.Process{
		Args: []string{"status", "--watch", "0.5"}, Environ: environ, Stdout: &out, Stderr: &errout,
	})
	require.Equal(t, cli.ExitWrong, code, "Pacemaker did not answer, and that was shown")
	require.Equal(t, 1, strings.Count(out.String(), "problem"), out.String())
	require.Empty(t, errout.String())
}

// The commands wait for slow tools, and longer if they are told to. They say how long they have waited.
func TestSlowPacemakerIsWaitedFor(t *testing.T) {
	t.Parallel()
	mon, err := os.ReadFile(commandtest.CapturePath("healthy.mon.xml"))
	require.NoError(t, err)
	environ := tools(t, commandtest.IsolatedCIB(t, "healthy.cib.xml", "nobody"))
	sbin := strings.TrimPrefix(environ[0], "HA_SBIN_DIR=")
	require.NoError(t, commandtest.WriteProgram(filepath.Join(sbin, "crm_mon"),
		[]byte("#!/bin/sh\nsleep 6\ncat <<'END'\n"+string(mon)+"\nEND\n"), 0o755))
	var hasty, status, check, move, rejoin runResult
	var all sync.WaitGroup // each of them waits for crm_mon
	all.Go(func() { hasty = runCommand(t, environ, "status") })
	all.Go(func() { status = runCommand(t, environ, "status", "--query-timeout", "1m") })
	all.Go(func() { check = runCommand(t, environ, "check", "--verbose", "--query-timeout", "1m") })
	all.Go(func() {
		move = runCommand(t, environ, "switchover", "n2", "--dry-run", "--verbose", "--query-timeout", "1m")
	})
	all.Go(func() { rejoin = runCommand(t, environ, "rejoin", "--dry-run", "--verbose", "--query-timeout", "1m") })
	all.Wait()
	require.Contains(t, hasty.out, "Pacemaker has not answered on this node within 5.0 s")
	for name, got := range map[string]runResult{
		"status": status, "check": check, "switchover": move, "rejoin": rejoin,
	} {
		require.NotContains(t, got.out, "Pacemaker has not answered", name)
		require.Contains(t, got.out, "quorum yes", name)
	}
	require.Equal(t, cli.ExitUsage, runCommand(t, environ, "status", "--query-timeout", "-1s").code)
}
