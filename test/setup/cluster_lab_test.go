//go:build lab

package setup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// interrupted ends with Ctrl-C, so that a stopped run takes its cluster down.
var interrupted context.Context

func TestMain(m *testing.M) {
	lab.Hook()
	ctx, cancel := lab.UntilInterrupted(context.Background())
	interrupted = ctx
	code := m.Run()
	cancel()
	os.Exit(code)
}

// Bounds, several times what things take on a quiet machine.
const (
	testBound  = 15 * time.Minute
	stateBound = 2 * time.Minute
)

// cluster is a lab of a test's own.
type cluster struct {
	*lab.Lab
	t   *testing.T
	ctx context.Context
}

func newCluster(t *testing.T, config lab.Config) *cluster {
	ctx, cancel := context.WithTimeout(interrupted, testBound)
	t.Cleanup(cancel)
	agent, err := filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	require.FileExists(t, agent, `the agent is not built: run "make build"`)
	config.Name, config.Agent, config.Tied = fmt.Sprintf("s%d", os.Getpid()%1_000_000), agent, os.Getenv("KEEP") == ""
	l, err := lab.Up(ctx, config, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() && !config.Tied {
			t.Logf("kept: bin/lab down --name %s", config.Name)
			return
		}
		require.NoError(t, l.Down(context.WithoutCancel(ctx)))
	})
	return &cluster{Lab: l, t: t, ctx: ctx}
}

// try runs a script as root. $V is PostgreSQL's major version, $VIP the lab's virtual IP, and sql runs a statement as
// postgres.
func (c *cluster) try(node, script string) (output string, code int) {
	c.t.Helper()
	o := lab.ExecOptions{Env: []string{"V=" + strconv.Itoa(c.PGVersion()), "VIP=" + c.VIP()}}
	res, err := c.Exec(c.ctx, node, o, "/bin/sh", "-ec",
		`sql() { runuser -u postgres -- psql -qAt -h /var/run/postgresql -c "$1"; }`+"\n"+script)
	require.NoError(c.t, err)
	return strings.Join(strings.Fields(res.Stdout+res.Stderr), " "), res.Code
}

// run is try for a script that has to succeed.
func (c *cluster) run(node, script string) string {
	c.t.Helper()
	output, code := c.try(node, script)
	require.Zero(c.t, code, "on %s: %s\n%s", node, script, output)
	return output
}

// refused runs a command that has to refuse for the given reason, and to change neither a file nor the CIB.
func (c *cluster) refused(node, command, reason string) {
	c.t.Helper()
	before := c.fingerprint(node)
	output, code := c.try(node, command)
	require.Equal(c.t, 1, code, "%s\n%s", command, output)
	require.Contains(c.t, output, reason)
	require.Equal(c.t, before, c.fingerprint(node), command)
}

// fingerprint changes with the files that init and join write, with a restart, and with the resources and constraints.
// The agent writes the lines that require TLS in its own time, so pg_hba.conf counts by its other lines.
func (c *cluster) fingerprint(node string) string {
	c.t.Helper()
	return c.run(node, `find /etc/postgresql /var/lib/postgresql /var/lib/pgsql -type f \( -name '*.conf' -o -name .pgpass -o -name postmaster.opts \) \
		! -name '*.auto.conf' \( -name pg_hba.conf -exec grep -Hv hostnossl {} + -o -printf '%p %T@\n' \) 2>/dev/null | sort
		cibadmin -Q -o resources | md5sum; cibadmin -Q -o constraints | md5sum`)
}

// await waits until a script succeeds.
func (c *cluster) await(node, script string) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, stateBound, 300*time.Millisecond, func(context.Context) error {
		if output, code := c.try(node, script); code != 0 {
			return fmt.Errorf("on %s: %s\n%s", node, script, output)
		}
		return nil
	}))
}

// requireIdempotent runs a command again, which has to find nothing to do.
func (c *cluster) requireIdempotent(node, command string) {
	c.t.Helper()
	before := c.fingerprint(node)
	require.Contains(c.t, c.run(node, command+" --output json"), `"outcome": "nothing"`)
	require.Equal(c.t, before, c.fingerprint(node))
}

// moveTo makes a node the primary, and waits until all is well again.
func (c *cluster) moveTo(node string) {
	c.t.Helper()
	c.await(node, "pgsqlms status; pgsqlms switchover --dry-run "+node)
	c.run(node, "pgsqlms switchover --yes "+node)
	c.await(node, "pgsqlms status; pgsqlms check")
}
