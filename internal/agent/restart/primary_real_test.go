//go:build realpg

package restart_test

import (
	"context"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// actingCluster begins an action as soon as it has answered that none is under way.
type actingCluster struct {
	*agenttest.FakeCluster
	begin func()
}

func (c actingCluster) State(ctx context.Context) (crm.State, error) {
	defer c.begin()
	return c.FakeCluster.State(ctx)
}

// The primary is restarted as a primary, and a hanging archive_command delays that by seconds only. It is not restarted
// once Pacemaker has begun to stop or demote it.
func TestRealPrimaryIsRestartedOnRequest(t *testing.T) {
	a := agenttest.RealAgent(t, "archive_mode = on\narchive_command = 'sleep 1000'\n")
	a.Promoted(t)
	a.SQL(t, "select pg_switch_wal()")
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = crm.State{
		Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}},
	}
	started := func() string { return a.SQL(t, "select pg_postmaster_start_time()") }
	before := started()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()

	a.Cluster = actingCluster{cluster, func() { require.NoError(t, a.Claim.ClaimOrAwait(t.Context())) }}
	a.Wire()
	_, err := a.Restarts.RestartPrimary(ctx)
	require.ErrorIs(t, err, fs.ErrExist)
	require.Equal(t, before, started())
	require.True(t, a.Claim.IsTakenOver(), "the claim of the stop")

	a.Cluster = cluster
	a.Wire()
	began := time.Now()
	_, err = a.Restarts.RestartPrimary(ctx)
	require.NoError(t, err)
	require.Less(t, time.Since(began), 2*time.Minute)
	require.NotEqual(t, before, started())
	require.Equal(t, "f", a.SQL(t, "select pg_is_in_recovery()"))
	require.Equal(t, claim.Unclaimed, a.Claim.State())
}

// A primary that does not come back with smaller settings does not start as a standby either. Its node's status says
// what it needs.
func TestRealAFailedRestartShowsWhatToDo(t *testing.T) {
	a := agenttest.RealAgent(t, "max_connections = 110\n")
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = crm.State{
		Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}},
	}
	restart := func(connections string) error {
		a.Configure(t, "max_connections = "+connections+"\n")
		a.SQL(t, "SELECT pg_reload_conf()")
		require.Eventually(t, func() bool {
			next, err := a.DB.NextSizes(t.Context())
			return err == nil && len(next) > 0
		}, time.Minute, timing.PollInterval)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := a.Restarts.RestartPrimary(ctx)
		return err
	}
	require.NoError(t, restart("50"))
	require.Equal(t, "50", a.SQL(t, "SHOW max_connections"))
	require.Empty(t, cluster.Status["b"])

	require.Error(t, restart("2"), "fewer than are reserved for superusers")
	require.Contains(t, cluster.Status["b"],
		"; to do: if it stays down, set max_connections=50 there, then crm_resource --cleanup -r pgsqld")
	require.Equal(t, cluster.Status["b"], agenttest.ReadState(a.StateFile()).StatusText, "a later monitor clears it")
	a.Configure(t, "max_connections = 40\n")
	require.Error(t, a.Server.StartStandby(t.Context()))
	a.Configure(t, "max_connections = 50\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
}

// With max_wal_senders=0, commits would wait for no standby.
func TestRealNoRestartInPlaceWithoutWALSenders(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Cluster.(*agenttest.FakeCluster).ClusterState = agenttest.PromotedOn("b")
	before := a.SQL(t, "select pg_postmaster_start_time()")
	a.SQL(t, "ALTER SYSTEM SET max_wal_senders = 0") // without a reload
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := a.Restarts.RestartPrimary(ctx)
	require.ErrorContains(t, err, "max_wal_senders is 0")
	require.Equal(t, before, a.SQL(t, "select pg_postmaster_start_time()"))

	a.Down(t, pg.Immediate)
	_, err = a.Server.LaunchInPlace(ctx) // as the watcher does after a crash
	require.ErrorContains(t, err, "max_wal_senders is 0")
	require.False(t, a.Server.PostmasterRuns())
}

func TestRealARestartInPlaceKeepsAnEmptiedList(t *testing.T) {
	a := agenttest.RealAgent(t, "synchronous_standby_names = 'ANY 1 (a, c)'\n")
	a.Promoted(t)
	a.Cluster.(*agenttest.FakeCluster).ClusterState = agenttest.PromotedOn("b")
	a.Conf.Sync = "strict"
	a.Configure(t, "synchronous_standby_names = ''\n") // without a reload
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := a.Restarts.RestartPrimary(ctx)
	require.NoError(t, err)
	require.Equal(t, "ANY 1 (a, c)", a.SQL(t, "SHOW synchronous_standby_names"))
}

// Beside PAF the list is the user's, so the agent neither writes it nor lets commits go without a standby.
func TestRealNoRestartInPlaceWithAnEmptiedListOfTheUser(t *testing.T) {
	a := agenttest.RealAgent(t, "synchronous_standby_names = 'ANY 1 (a, c)'\n")
	a.Promoted(t)
	a.Cluster.(*agenttest.FakeCluster).ClusterState = agenttest.PromotedOn("b")
	a.Conf.Sync, a.Conf.BesidePAF = "auto", true
	before := a.SQL(t, "select pg_postmaster_start_time()")
	a.Configure(t, "synchronous_standby_names = ''\n") // without a reload
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := a.Restarts.RestartPrimary(ctx)
	require.ErrorContains(t, err, "found an empty synchronous_standby_names in the files")
	require.Equal(t, before, a.SQL(t, "select pg_postmaster_start_time()"))
	require.Empty(t, a.SQL(t, "select setting from pg_file_settings where applied and name like '%standby_names'"))
}
