//go:build lab

package mixed

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// newest is the agent under test. Its file is what "make build" leaves.
const newest = "the newest agent"

// stateBound ends a test that hangs. It counts for each state of a cluster, with all that happens to it.
const stateBound = 20 * time.Minute

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

// cluster is one whose nodes have the newest agent, or the other one.
type cluster struct {
	*lab.Lab
	t     *testing.T
	ctx   context.Context
	other string            // what the other agent is called
	files map[string]string // of both
	has   map[string]string // which of them each node has
	pause time.Duration     // in which each node is monitored
}

// newCluster has the other agent on all nodes.
func newCluster(t *testing.T, other string, config lab.Config, states int) *cluster {
	t.Helper()
	ctx, cancel := lab.UntilInterrupted(context.Background())
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, time.Duration(states)*stateBound)
	t.Cleanup(cancel)
	config.Name, config.Sync, config.Tied, config.RestToken = os.Getenv("PGSQLMS_LAB"), true, true, true
	if config.Name == "" {
		config.Name = fmt.Sprintf("m%d", os.Getpid()%1_000_000)
	}
	l, err := lab.Up(ctx, config, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if t.Failed() {
			dir, err := os.MkdirTemp("", "pgsqlms-mixed-")
			t.Log("logs:", dir, err, l.CollectLogs(dir))
		}
		require.NoError(t, l.Down(ctx))
	})
	c := &cluster{Lab: l, t: t, ctx: ctx, other: other, files: map[string]string{}, has: map[string]string{}}
	c.files[newest], err = filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	require.FileExists(t, c.files[newest], `the agent is not built: run "make build"`)
	file, err := l.ReadFile("n1", l.Agent())
	require.NoError(t, err)
	c.files[other] = filepath.Join(t.TempDir(), "other")
	require.NoError(t, os.WriteFile(c.files[other], file, 0o755))
	for _, n := range l.Nodes() {
		c.has[n.Name] = other
	}
	for _, op := range l.Config().Ops {
		c.pause = max(c.pause, 2*op.Interval)
	}
	return c
}

// play runs a scenario under writers, and wants nothing lost.
func (c *cluster) play(s scenario.Scenario) scenario.Result {
	c.t.Helper()
	runner := scenario.Runner{
		Lab: c.Lab, Pinned: true, Steady: time.Second, Repair: c.Rebuild,
		Ready: lab.HangLimit, Turn: lab.HangLimit, Settle: lab.HangLimit,
		Progress: func(line string) { c.t.Log(line) },
	}
	result, err := runner.Run(c.ctx, s)
	require.NoError(c.t, err)
	c.t.Logf("%s: from %s with %s to %s with %s, write gap %s", s.Name, result.Before, c.has[result.Before],
		result.After, c.has[result.After],
		result.Gap.Length().Round(time.Millisecond))
	require.Empty(c.t, result.Complaints())
	return result
}

// exchange gives a node another agent while clients write, and wants that nothing else happens.
func (c *cluster) exchange(node, agent string) {
	c.t.Helper()
	c.unnoticed(node+" gets "+agent, func() { c.install(node, agent) })
}

// unnoticed does something while clients write, and wants that nothing else happens until all nodes are monitored.
func (c *cluster) unnoticed(name string, do func()) {
	c.t.Helper()
	require.NoError(c.t, c.WaitWhole(c.ctx))
	before := c.look()
	c.play(scenario.Scenario{
		Name: name,
		Inject: func(ctx context.Context, _ *scenario.Play) error {
			do()
			return lab.Pause(ctx, c.pause)
		},
	})
	require.Equal(c.t, before, c.look(), name)
}

// install replaces a node's agent. With PAF, it deletes what "Back to PAF" in the manual and the package's removal do.
func (c *cluster) install(node, agent string) {
	c.t.Helper()
	require.NoError(c.t, c.InstallAgentOn(node, c.files[agent]))
	c.has[node] = agent
	if agent != newest && c.Config().Agent == lab.AgentPAF {
		c.sh(node, "for name in version stored; do attrd_updater --private --delete --name $name-"+lab.Resource+
			"; done; rm -f /run/resource-agents/pgsqlms-*.json")
	}
}

// sh runs a script that has to succeed.
func (c *cluster) sh(node, script string) {
	c.t.Helper()
	_, err := c.Run(c.ctx, node, "sh", "-ec", script)
	require.NoError(c.t, err)
}

// look says what an exchange must not change.
func (c *cluster) look() string {
	c.t.Helper()
	s, err := c.Status(c.ctx)
	require.NoError(c.t, err)
	seen := fmt.Sprintf("failed actions %q, %d fencings", s.Failures, s.Fencings)
	for _, n := range c.Nodes() {
		started, err := c.SQL(c.ctx, n.Name, "select pg_postmaster_start_time()")
		require.NoError(c.t, err)
		seen += fmt.Sprintf("; %s: %s, started %s", n.Name, s.Nodes[n.Name].Role, started)
	}
	return seen
}

// with is a node with this agent, a standby if there is one.
func (c *cluster) with(agent string) string {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	for _, n := range c.Nodes() {
		if c.has[n.Name] == agent && n.Name != primary {
			return n.Name
		}
	}
	require.Equal(c.t, agent, c.has[primary], "no node has %s", agent)
	return primary
}

// survives has a cluster of both agents do a switchover from one to the other and back, and a failover.
func (c *cluster) survives() {
	c.t.Helper()
	c.losePrimary(c.switchBothWays())
}

// switchBothWays moves the promoted role to a node with the other agent, and back to the primary that it returns.
func (c *cluster) switchBothWays() (primary string) {
	c.t.Helper()
	primary, err := c.Primary(c.ctx)
	require.NoError(c.t, err)
	c.switchover(c.with(c.unlike(c.has[primary])))
	c.switchover(primary)
	return primary
}

// losePrimary wants no other node to be fenced or repaired.
func (c *cluster) losePrimary(primary string) {
	c.t.Helper()
	loss := scenario.KillNode()
	if c.Config().FenceReboot < 0 { // an administrator repairs the node before it comes back
		loss.Mend = func(ctx context.Context, p *scenario.Play) error { return c.Rebuild(ctx, p.Primary) }
	}
	result := c.play(loss)
	for _, f := range result.Fencings {
		require.Equal(c.t, primary, f.Victim, "who was fenced")
	}
	require.Subset(c.t, []string{primary}, result.Repaired, "who could not follow")
	c.forgetFailures()
}

// switchover wants nothing but the role to change.
func (c *cluster) switchover(to string) {
	c.t.Helper()
	result := c.play(scenario.Switchover(to))
	require.Equal(c.t, to, result.After)
	require.Empty(c.t, result.Fencings)
	require.Empty(c.t, result.Repaired)
	s, err := c.Status(c.ctx)
	require.NoError(c.t, err)
	require.Empty(c.t, s.Failures)
}

func (c *cluster) unlike(agent string) string {
	if agent == newest {
		return c.other
	}
	return newest
}

// forgetFailures clears Pacemaker's memory, as an administrator does after a fault.
func (c *cluster) forgetFailures() {
	c.t.Helper()
	_, err := c.Run(c.ctx, "n1", "crm_resource", "--cleanup", "-r", lab.Resource)
	require.NoError(c.t, err)
	require.NoError(c.t, c.WaitWhole(c.ctx))
}
