//go:build lab

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// trouble is something that clients do not notice until the primary's node is lost.
type trouble struct {
	name    string
	init    bool // the cluster is made by init, and not by hand
	outcome forecast.Outcome
	commits forecast.Commits
	// cause returns the remedy, which is told the promoted node, if there is one
	cause func(c *cluster) (mend func(promoted string))
}

// The primary of a new lab, and its standbys.
const lostNode = "n1"

var remainingNodes = []string{"n2", "n3"}

func TestForecastComesTrue(t *testing.T) {
	for _, one := range []trouble{
		{"NewPassword", true, forecast.Failover, forecast.CommitsWait, changePasswordInDatabase},
		{"BannedVirtualIP", false, forecast.Failover, forecast.Hindered, banVirtualIP},
		{"RejectedStandbys", false, forecast.Failover, forecast.CommitsWait, rejectStandbys},
		{"StandbyOff", false, forecast.NoQuorum, forecast.NoCommits, stopOneStandby},
		{"PausedStandbys", false, forecast.Failover, forecast.CommitsWait, pauseStandbys},
	} {
		t.Run(one.name, one.compareWithLoss)
	}
}

// The standbys keep their connections, but cannot make new ones.
func changePasswordInDatabase(c *cluster) func(string) {
	old := c.sql(lostNode, "select rolpassword from pg_authid where rolname = '"+c.ReplicationUser()+"'")
	alter := "alter role " + c.ReplicationUser() + " password "
	c.sql(lostNode, alter+"'rotated'")
	return func(promoted string) { c.sql(promoted, "set synchronous_commit = local; "+alter+"'"+old+"'") }
}

func banVirtualIP(c *cluster) func(string) {
	for _, node := range remainingNodes {
		c.run(node, "crm_resource", "--ban", "-r", c.VIPResource(), "-N", node)
	}
	return func(promoted string) { c.run(promoted, "crm_resource", "--clear", "-r", c.VIPResource()) }
}

// The rule has no effect on a standby, to which no node connects for WAL.
func rejectStandbys(c *cluster) func(string) {
	edit := func(node, script string) {
		c.run(node, "sed", "-i", script, c.PGConf()+"/pg_hba.conf")
		c.sql(node, "select pg_reload_conf()")
	}
	for _, node := range remainingNodes {
		edit(node, "1i host replication all all reject")
	}
	return func(promoted string) { edit(promoted, "1d") }
}

func stopOneStandby(c *cluster) func(string) {
	require.NoError(c.t, c.StopCluster(c.ctx, "n3"))
	return func(string) { require.NoError(c.t, c.StartCluster(c.ctx, "n3")) }
}

// A standby whose replay is paused acknowledges commits, but does not follow the next primary to its timeline.
func pauseStandbys(c *cluster) func(string) {
	for _, node := range remainingNodes {
		c.sql(node, "select pg_wal_replay_pause()")
	}
	return func(promoted string) {
		for _, node := range remainingNodes {
			if node != promoted {
				c.sql(node, "select pg_wal_replay_resume()")
			}
		}
	}
}

// compareWithLoss kills the primary's node. Clients cannot write, for the reason that was forecast, until the trouble
// is mended.
func (tr trouble) compareWithLoss(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "f", Init: tr.init, RestToken: true})
	c := &cluster{Lab: l, t: t, ctx: ctx}
	config := writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", "5432"), Dial: l.Dialer(lab.Client), NodeSQL: scenario.NodeSQL,
	}
	clients, err := writer.Start(config)
	require.NoError(t, err)
	c.awaitForecast(forecast.Failover, forecast.Synchronous, cli.ExitWell)
	mend := tr.cause(c)
	said := c.awaitForecast(tr.outcome, tr.commits, cli.ExitWrong)
	t.Log(said.Headline())
	_, err = clients.AwaitAck(ctx, time.Now())
	require.NoError(t, err, "the trouble alone does not stop clients")

	require.NoError(t, l.KillNode(ctx, lostNode))
	lost := time.Now()
	promoted := c.awaitOutcome(said)
	const retries = 12 * time.Second // more than twice wal_retrieve_retry_interval
	meanwhile, cancel := context.WithTimeout(ctx, retries)
	defer cancel()
	ack, err := clients.AwaitAck(meanwhile, lost)
	require.Error(t, err, "%s has acknowledged a commit", ack.Node)
	require.Equal(t, promoted, c.promotedAmong(remainingNodes))

	mend(promoted)
	ack, err = clients.AwaitAck(ctx, time.Now())
	require.NoError(t, err)
	require.Contains(t, []string{"", ack.Node}, promoted)
	t.Logf("promoted: %q; after the remedy, %s acknowledges commits", promoted, ack.Node)
	assertAllKept(ctx, t, clients, config)
}

// awaitForecast waits for a verdict on the loss of the primary's node.
func (c *cluster) awaitForecast(
	outcome forecast.Outcome, commits forecast.Commits, code cli.ExitCode,
) forecast.Forecast {
	c.t.Helper()
	var shown struct{ Forecasts []forecast.Forecast }
	c.await("the forecast "+string(commits), func() error {
		shown.Forecasts = nil
		result := c.command(lostNode, "explain", "--if-lost", lostNode, "--output", "json")
		err := json.Unmarshal([]byte(result.Stdout), &shown)
		if err != nil || result.Code != int(code) || shown.Forecasts[0].Outcome != outcome ||
			shown.Forecasts[0].Commits != commits {
			return errors.New(result.Stdout + result.Stderr)
		}
		return nil
	})
	return shown.Forecasts[0]
}

// awaitOutcome waits for what was forecast, and returns the promoted node, if there is to be one.
func (c *cluster) awaitOutcome(said forecast.Forecast) (promoted string) {
	c.t.Helper()
	if said.Outcome == forecast.NoQuorum {
		c.await("the quorum is lost", func() error {
			return unless(c.try(remainingNodes[0], "corosync-quorumtool", "-s").Code == notQuorate)
		})
		return ""
	}
	c.await("a candidate is promoted", func() error {
		promoted = c.promotedAmong(said.Candidates)
		return unless(promoted != "")
	})
	if said.Commits == forecast.Hindered {
		require.NotContains(c.t, c.run(promoted, "ip", "-o", "address"), " "+c.VIP()+"/")
		return promoted
	}
	const waits = "exists (select from pg_stat_activity where wait_event = 'SyncRep')"
	c.await("a commit waits", func() error { return unless(c.answersTrue(promoted, waits)) })
	return promoted
}

// notQuorate is an exit code of corosync-quorumtool.
const notQuorate = 2

func (c *cluster) promotedAmong(nodes []string) string {
	for _, node := range nodes {
		if c.answersTrue(node, "not pg_is_in_recovery()") {
			return node
		}
	}
	return ""
}

// answersTrue reports whether a node's instance answers, and finds a condition true.
func (c *cluster) answersTrue(node, condition string) bool {
	answer, err := c.SQL(c.ctx, node, "select "+condition)
	return err == nil && answer == "t"
}

func unless(done bool) error {
	if done {
		return nil
	}
	return errors.New("not yet")
}
