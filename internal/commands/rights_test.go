package commands

import (
	"bytes"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/runner"
)

// A member of haclient can ask Pacemaker, and not PostgreSQL. No command takes that for a fault of the cluster.
func TestAnotherUserIsToldToRunItAsRoot(t *testing.T) {
	const member = 54321
	environ := tools(t, commandtest.IsolatedCIB(t, "healthy.cib.xml", "nobody"))
	for _, args := range [][]string{
		{"status"}, {"status", "--watch"}, {"status", "--output", "prometheus"}, {"status", "--output", "nagios"},
		{"check"}, {"switchover", "--dry-run"}, {"restart", "--dry-run"}, {"rejoin", "--dry-run"},
	} {
		var out bytes.Buffer
		cmd, _ := find(args[0])
		c, err := parse(cmd, cli.Process{Args: args, Environ: environ, Stdout: &out, Stderr: &out})
		require.NoError(t, err)
		c.UID = func() int { return member }
		require.Equal(t, cli.ExitUnknown, c.RunAction(t.Context(), cmd.Name, c.Run), args)
		require.Regexp(t, `^[^\n]*uid 54321, expected root or nobody; to do: run it as root\n$`, out.String(), args)
	}

	for _, name := range internalCommands {
		_, known := find(name)
		require.True(t, known, name)
	}

	owner, err := user.Lookup("nobody")
	require.NoError(t, err)
	uid, err := strconv.Atoi(owner.Uid)
	require.NoError(t, err)
	for _, uid := range []int{0, uid} {
		require.NoError(t, survey.NewSurveyor(environ, "").MayLook(t.Context(), uid), uid)
	}
}

// Alert hooks run as hacluster, and releases have answered them from what Pacemaker knows.
func TestAnotherUserGetsWhatPacemakerKnows(t *testing.T) {
	state, err := filepath.Abs(commandtest.CapturePath("healthy.mon.xml"))
	require.NoError(t, err)
	environ := tools(t, commandtest.IsolatedCIB(t, "healthy.cib.xml", "nobody"))
	w := commandtest.FakeTools{T: t, Dir: runner.Variable(environ, "HA_SBIN_DIR")}
	w.Tool("crm_mon", "cat '"+state+"'")
	w.Tool("crm_node", "echo n2")
	for line, want := range map[string]cli.ExitCode{
		"history": cli.ExitWell, "history --output json": cli.ExitWell, "explain": cli.ExitWell,
		"explain n1": cli.ExitWell, "explain --output json": cli.ExitWell, "status --output json": cli.ExitUnknown,
	} {
		var stdout, stderr bytes.Buffer
		args := strings.Fields(line)
		cmd, _ := find(args[0])
		c, err := parse(cmd, cli.Process{Args: args, Environ: environ, Stdout: &stdout, Stderr: &stderr})
		require.NoError(t, err)
		c.UID = func() int { return 54321 }
		require.Equal(t, want, c.RunAction(t.Context(), cmd.Name, c.Run), "%s: %s%s", line, &stdout, &stderr)
		require.Contains(t, stdout.String(), "n1", line)
		require.Equal(t, want == cli.ExitUnknown, strings.Contains(stderr.String(), "run it as root"), line)
	}
}
