//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// shownRestart is of `pgsqlms restart --output json` what the tests look at.
type shownRestart struct {
	Outcome, Primary, Reason string
	ToDo                     string `json:"to_do"`
	GoOn                     string `json:"go_on"`
	Instances                []struct {
		Node      string
		InPlace   bool `json:"in_place"`
		Restarted bool
		Settings  []string
		Seconds   float64 `json:"away_seconds"`
	}
	Gap *float64 `json:"without_primary_seconds"`
}

// restarts runs the command on a node.
func (c *cluster) restarts(ctx context.Context, on string, code int, args ...string) (s shownRestart, err error) {
	result, err := c.Exec(ctx, on, lab.ExecOptions{},
		append([]string{c.Agent(), "restart", "--yes", "--output", "json"}, args...)...)
	if err != nil {
		return s, err
	}
	c.t.Logf("%s%s", result.Stdout, result.Stderr)
	if result.Code != code {
		return s, fmt.Errorf("exit code %d, expected %d", result.Code, code)
	}
	return s, json.Unmarshal([]byte(result.Stdout), &s)
}

// restartsPending restarts what waits for it, under a writer.
func (c *cluster) restartsPending(on string) (s shownRestart) {
	c.t.Helper()
	c.play(scenario.Scenario{Name: "pgsqlms restart --pending",
		Inject: func(ctx context.Context, _ *scenario.Play) (err error) {
			s, err = c.restarts(ctx, on, 0, "--pending")
			return err
		}})
	return s
}

// set changes a setting on all nodes. PostgreSQL has read it when this returns.
func (c *cluster) set(name, value string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.sql(n.Name, fmt.Sprintf("alter system set %s = '%s'", name, value))
		c.sql(n.Name, "select pg_reload_conf()")
	}
}

// has wants a value to count on all nodes, and nothing to wait for a restart.
func (c *cluster) has(name, value string) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		assert.Equal(c.t, value, c.sql(n.Name, "select current_setting('"+name+"')"), "%s on %s", name, n.Name)
		assert.Equal(c.t, "0", c.sql(n.Name, "select count(*) from pg_settings where pending_restart"), "on %s", n.Name)
	}
}

// A setting that gets bigger comes into force with one switchover, the standbys first; one that gets smaller with a
// restart of the primary in place, before the standbys'. Nothing is restarted twice.
func TestRestartPending(t *testing.T) {
	c := begin(t)
	var all []string
	for _, n := range c.Nodes() {
		all = append(all, n.Name)
	}
	was, on := c.sql(c.before.primary, "select current_setting('max_connections')"), c.before.standbys[1]
	c.set("max_connections", "150")
	s := c.restartsPending(on)
	require.Equal(t, "done", s.Outcome)
	require.Len(t, s.Instances, len(all))
	assert.Equal(t, c.before.primary, s.Instances[len(all)-1].Node, "the primary last")
	require.NotNil(t, s.Gap)
	c.has("max_connections", "150")
	c.end(outcome{primary: s.Primary, promotions: 1, restarted: all})
	require.NotEqual(t, c.before.primary, s.Primary)

	again := c.try(on, c.Agent(), "restart", "--pending", "--yes")
	require.Zero(t, again.Code)
	require.Contains(t, again.Stdout, "nothing waits for a restart")

	c.before = c.look()
	c.set("max_connections", was)
	if !c.mayRestartInPlace() {
		s, err := c.restarts(c.ctx, on, 1, "--pending")
		require.NoError(t, err)
		assert.Equal(t, "refused", s.Outcome)
		c.set("max_connections", "150")
		return
	}
	s = c.restartsPending(on)
	require.Equal(t, "done", s.Outcome)
	assert.Equal(t, c.before.primary, s.Instances[0].Node, "the primary first")
	assert.True(t, s.Instances[0].InPlace)
	c.has("max_connections", was)
	c.end(outcome{restarted: all})
}

// A standby that does not come back ends the command, which says how to go on; the others run as before.
func TestRestartStopsAtTheFirstTrouble(t *testing.T) {
	c := begin(t)
	c.set("shared_buffers", "20MB")
	first := c.before.standbys[1] // with the lower score
	c.sql(first, "alter system set port = '1'")
	s, err := c.restarts(c.ctx, c.before.primary, 1, "--pending")
	require.NoError(t, err)
	require.Equal(t, "stopped", s.Outcome)
	assert.Equal(t, c.before.primary, s.Primary)
	assert.Contains(t, s.Reason, first+" did not come back")
	assert.Contains(t, s.ToDo, "crm_resource --cleanup -r pgsqld --node "+first)
	assert.Equal(t, "pgsqlms restart --pending", s.GoOn)
	for _, i := range s.Instances {
		assert.False(t, i.Restarted, i.Node)
	}

	c.run(first, "sed", "-i", "/^port/d", c.PGData()+"/postgresql.auto.conf")
	c.run(first, "crm_resource", "--cleanup", "-r", "pgsqld", "--node", first)
	require.NoError(t, c.WaitWhole(c.ctx))
	s = c.restartsPending(c.before.primary)
	require.Len(t, s.Instances, 2, "the other two")
	c.has("shared_buffers", "20MB")
	for _, n := range c.Nodes() {
		c.sql(n.Name, "alter system reset shared_buffers")
	}
}
