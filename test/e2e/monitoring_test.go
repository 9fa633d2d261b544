//go:build lab

package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// metric returns what status on one node says of another, or -1.
func (c *cluster) metric(on, name, of string) float64 {
	shown := c.command(on, "status", "--output", "prometheus").Stdout
	found := regexp.MustCompile(`(?m)^` + name + `\{.*node="` + of + `".*\} (\S+)$`).FindStringSubmatch(shown)
	if found == nil {
		return -1
	}
	value, err := strconv.ParseFloat(found[1], 64)
	require.NoError(c.t, err)
	return value
}

// A standby has all WAL, and replays none of it. Every node shows that lag, and none for the other standby.
func TestMonitoringSeesAReplayLag(t *testing.T) {
	const inBytes, inSeconds = "pgsqlms_replay_lag_bytes", "pgsqlms_replay_lag_seconds"
	const written, seconds = 46 << 20, 5
	c := begin(t)
	primary, slow, other := c.before.primary, c.before.standbys[0], c.before.standbys[1]
	c.sql(primary, "create table lagging()")
	c.await("all is replayed", func() error { return c.isEverywhere(c.ctx, primary) })
	c.sql(slow, "select pg_wal_replay_pause()")
	c.sql(primary, fmt.Sprintf("select pg_logical_emit_message(true, '', repeat('x', %d)); drop table lagging", written))
	for _, n := range c.Nodes() {
		c.await("the lag is shown on "+n.Name, func() error {
			return unless(c.metric(n.Name, inSeconds, slow) >= seconds && c.metric(n.Name, inBytes, other) == 0)
		})
		assert.InEpsilon(t, written, c.metric(n.Name, inBytes, slow), 0.05)
		assert.Zero(t, c.metric(n.Name, inSeconds, other))
	}
	nagios := c.command(primary, "status", "--output", "nagios").Stdout
	t.Log(nagios)
	assert.Regexp(t, `'replay `+slow+`'=\d{8}B.*'replay time `+slow+`'=[1-9]`, nagios)

	c.sql(slow, "select pg_wal_replay_resume()")
	c.await("the lag is gone", func() error {
		return unless(c.metric(primary, inBytes, slow) == 0 && c.metric(primary, inSeconds, slow) == 0)
	})
	c.end(outcome{})
}
