//go:build lab

package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// force has crm_resource run the agent on a node on its own: with less in its environment than Pacemaker gives, and,
// when the clone is named and not the primitive, under another instance name.
func (c *cluster) force(node, action, resource string) lab.Result {
	c.t.Helper()
	return c.try(node, "crm_resource", "--force-"+action, "--resource", resource)
}

// force-check tells the role, of the primitive and of the clone, and changes nothing.
func TestForceCheckTellsTheRole(t *testing.T) {
	c := begin(t)
	before := c.cib().version()
	for _, node := range c.Nodes() {
		code := ocfSuccess
		if node.Name == c.before.primary {
			code = ocfRunningPromoted
		}
		for _, resource := range []string{lab.Resource, lab.CloneResource} {
			result := c.force(node.Name, "check", resource)
			assert.Equal(t, code, result.Code, "exit code on %s: %s", node.Name, result.Stderr)
		}
	}
	assert.Equal(t, before, c.cib().version(), "the version of the CIB")
	c.end(outcome{})
}

// With the debug setting, the agent says what it has found. Without it, it stays silent.
func TestDebugMonitorSaysWhatItFinds(t *testing.T) {
	c := begin(t)
	debug := func(node, resource string) string {
		return c.try(node, "pcs", "resource", "debug-monitor", resource, "--full").Stdout
	}
	primary, standby := c.before.primary, c.before.standbys[0]
	said := debug(primary, lab.Resource)
	assert.Regexp(t, `role primary, at LSN \w+/\w+ on timeline \d+`, said)
	assert.Regexp(t, "promotion scores: .*"+primary+" has 1001", said)
	assert.Contains(t, said, "monitor returns 8 (OCF_RUNNING_PROMOTED): ")
	said = debug(standby, lab.Resource)
	assert.Regexp(t, `role standby, received up to LSN \w+/\w+, .* streaming on timeline \d+`, said)
	assert.Regexp(t, `its upstream is host "[^"]+"`, said)
	assert.Regexp(t, "promotion scores: .*"+standby+` has \d+`, said)
	assert.NotContains(t, c.byHand(standby, "check", ocfSuccess), "DEBUG")
	c.end(outcome{})
}

// An action that is typed as a command is refused, and the remedy has the clone's name.
func TestATypedStopIsRefused(t *testing.T) {
	c := begin(t)
	result := c.try(c.before.primary, agentFile, "stop")
	assert.Equal(t, 2, result.Code)
	assert.Contains(t, result.Stderr, "pcs resource disable "+lab.CloneResource)
	c.end(outcome{})
}

// byHand has an action run on a node, asserts its result, and returns what was said.
func (c *cluster) byHand(node, action string, code int) (said string) {
	c.t.Helper()
	result := c.force(node, action, lab.Resource)
	require.Equal(c.t, code, result.Code, "exit code of force-%s on %s: %s", action, node, result.Stderr)
	return result.Stdout + result.Stderr
}

// Under maintenance mode an administrator stops and starts a standby by hand, and Pacemaker takes it over as it finds
// it. What is done already succeeds. A promotion beside the primary is refused.
func TestForceStopAndStartOfAStandby(t *testing.T) {
	c := begin(t)
	standby := c.before.standbys[0]
	c.maintenance(true)
	c.byHand(standby, "demote", ocfSuccess)
	c.byHand(standby, "stop", ocfSuccess)
	c.byHand(standby, "check", ocfNotRunning)
	c.byHand(standby, "stop", ocfSuccess)
	c.byHand(standby, "start", ocfSuccess)
	c.byHand(standby, "check", ocfSuccess)
	c.byHand(standby, "start", ocfSuccess)
	c.await("streaming", func() error { return c.streams(standby) })
	assert.Contains(t, c.byHand(standby, "promote", ocfGeneric), ": the standby in ")
	c.maintenance(false)
	c.end(outcome{restarted: []string{standby}})
}

// Under maintenance mode an administrator demotes and promotes the primary by hand.
func TestForceDemoteAndPromoteOfThePrimary(t *testing.T) {
	c := begin(t)
	primary := c.before.primary
	c.maintenance(true)
	c.byHand(primary, "promote", ocfSuccess)
	c.byHand(primary, "demote", ocfSuccess)
	c.byHand(primary, "check", ocfSuccess)
	c.byHand(primary, "promote", ocfSuccess)
	c.byHand(primary, "check", ocfRunningPromoted)
	c.maintenance(false)
	c.end(outcome{promotions: 1, restarted: []string{primary}})
}

// streams says whether a standby receives WAL.
func (c *cluster) streams(standby string) error {
	status, err := c.SQL(c.ctx, standby, "select status from pg_stat_wal_receiver")
	if err == nil && status != "streaming" {
		err = fmt.Errorf("the WAL receiver's status is %q", status)
	}
	return err
}
