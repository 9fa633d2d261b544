package operator

import (
	"bytes"
	"os"
	"os/user"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/survey"
)

// A member of haclient can ask Pacemaker, and not PostgreSQL. No command takes that for a fault of the cluster.
func TestAnotherUserIsToldToRunItAsRoot(t *testing.T) {
	const member = 54321
	cib, err := os.ReadFile("../crm/testdata/healthy.cib.xml")
	require.NoError(t, err)
	environ := tools(t, strings.Replace(string(cib), `name="pgdata"`, `name="system_user" value="nobody"/><nvpair id="p" name="pgdata"`, 1))
	for _, args := range [][]string{
		{"status"}, {"status", "--watch"}, {"status", "--output", "json"}, {"status", "--output", "prometheus"}, {"status", "--output", "nagios"},
		{"check"}, {"history"}, {"explain"}, {"switchover", "--dry-run"}, {"restart", "--dry-run"}, {"rejoin", "--dry-run"},
	} {
		var out bytes.Buffer
		cmd, _ := find(args[0])
		c, err := parse(cmd, Process{Args: args, Environ: environ, Stdout: &out, Stderr: &out})
		require.NoError(t, err)
		c.uid = func() int { return member }
		require.Equal(t, ExitUnknown, c.runAction(t.Context(), cmd.name, c.run), args)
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
