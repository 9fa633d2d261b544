//go:build lab

package e2e

import (
	"encoding/json"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// A standby whose replay is paused confirms commits, but does not follow the next primary to its timeline. The forecast
// says so, and the loss of the primary's node bears it out.
func TestForecastOfPausedStandbysComesTrue(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "f"})
	c := &cluster{Lab: l, t: t, ctx: ctx}
	const primary = "n1"
	config := writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", "5432"), Dial: l.Dialer(lab.Client), NodeSQL: scenario.NodeSQL,
	}
	clients, err := writer.Start(config)
	require.NoError(t, err)
	c.awaitForecast(primary, "synchronous", 0)
	standbys := []string{"n2", "n3"}
	for _, node := range standbys {
		c.sql(node, "select pg_wal_replay_pause()")
	}
	candidates := c.awaitForecast(primary, "wait", 1)

	require.NoError(t, l.KillNode(ctx, primary))
	const waiting = "select count(*) > 0 from pg_stat_activity where wait_event = 'SyncRep'"
	var promoted string
	c.await("a commit waits on a candidate", func() error {
		for _, promoted = range candidates {
			if waits, _ := l.SQL(ctx, promoted, waiting); waits == "t" {
				return nil
			}
		}
		return errors.New("not yet")
	})
	const retries = 12 * time.Second // more than twice wal_retrieve_retry_interval
	require.NoError(t, stays(ctx, "no standby streams", retries, func() error {
		if c.sql(promoted, "select count(*) from pg_stat_replication where state = 'streaming'") != "0" {
			return errors.New("one does")
		}
		return nil
	}))

	for _, node := range standbys {
		if node != promoted {
			c.sql(node, "select pg_wal_replay_resume()")
		}
	}
	ack, err := clients.AwaitAck(ctx, time.Now())
	require.NoError(t, err)
	require.Equal(t, promoted, ack.Node)
	assertAllKept(ctx, t, clients, config)
}

// awaitForecast waits for a verdict on the loss of a node, and returns the nodes that may be promoted.
func (c *cluster) awaitForecast(lost, commits string, code int) []string {
	c.t.Helper()
	var shown struct {
		Forecasts []struct {
			Commits    string   `json:"commits"`
			Candidates []string `json:"candidates"`
		} `json:"forecasts"`
	}
	c.await("the forecast "+commits, func() error {
		result := c.command(lost, "explain", "--if-lost", lost, "--output", "json")
		err := json.Unmarshal([]byte(result.Stdout), &shown)
		if err != nil || result.Code != code || shown.Forecasts[0].Commits != commits {
			return errors.New(result.Stdout + result.Stderr)
		}
		return nil
	})
	return shown.Forecasts[0].Candidates
}
