//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
)

// A promotion is held after standby.signal is removed and before the role changes. Released after the demotion, it must
// not complete.
func TestRealDemotionOfAHalfPromoted(t *testing.T) {
	// in the data directory
	a := agenttest.RealAgent(t, "recovery_end_command = 'while test -e hold; do sleep 0.01; done'\n")
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o600))
	require.NoError(t, a.DB.Promote(t.Context()))
	require.Eventually(t, func() bool {
		there, err := a.DB.StandbySignal()
		return err == nil && !there
	}, time.Minute, timing.PollInterval)
	_, err := actionsOn(a.Parts).startRunning(t.Context())
	require.ErrorContains(t, err, "is being promoted")

	code, err := actionsOn(a.Parts).demote(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.NoError(t, os.Remove(hold))
	there, err := a.DB.StandbySignal()
	require.NoError(t, err)
	require.True(t, there)
	promoting, err := a.DB.Promoting(t.Context())
	require.NoError(t, err)
	require.False(t, promoting)
	require.Never(t, func() bool {
		status, err := a.Server.AwaitStatus(t.Context())
		return err == nil && !status.InRecovery
	}, time.Second, 100*time.Millisecond)
}

// demoting makes the request one for a demotion after which another node is promoted.
func demoting(a agenttest.RealInstance) {
	a.Req.Notify.Available, a.Req.Notify.Promote = []string{"a", "b"}, []string{"a"}
}

// A program that archive_command leaves behind keeps PostgreSQL's logger from ending.
func TestRealDemotionDoesNotWaitForTheArchive(t *testing.T) {
	a := agenttest.RealAgent(t,
		"logging_collector = on\narchive_mode = on\narchive_command = 'setsid sleep 100 & sleep 100'\n")
	a.Promoted(t)
	a.SQL(t, "create table t()")
	a.SQL(t, "select pg_switch_wal()")
	require.Eventually(t, func() bool {
		workers, err := a.DB.Workers()
		return err == nil && len(workers) > 0 && len(workers[0].Programs) > 0
	}, time.Minute, timing.PollInterval)
	demoting(a)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second) // half of what the command takes
	defer cancel()
	code, err := actionsOn(a.Parts).demote(ctx) // which proves that the shutdown was clean
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	left, err := filepath.Glob(filepath.Join(a.Conf.DataDir, "pg_wal/archive_status/*.ready"))
	require.NoError(t, err)
	require.NotEmpty(t, left, "to be archived later")
}

// The demotion of a switchover publishes the end of the WAL and leaves the server down. The first monitor finds a
// standby.
func TestRealTheFirstMonitorStartsTheOldPrimary(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Configuration = monitoredAs(crm.RoleUnpromoted)
	agenttest.NextAction(a.Agent, "demote", "promoted_uname=b", "demote_uname=b", "promote_uname=a")
	code, err := actionsOn(a.Parts).demote(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.False(t, a.Server.PostmasterRuns())
	require.NotEmpty(t, cluster.Attributes["b shutdown_lsn-pgsqld"])

	a.Next()
	a.UseRequest(agenttest.RecurringMonitor())
	code, err = actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.Equal(t, "t", a.SQL(t, "SELECT pg_is_in_recovery()"))
}
