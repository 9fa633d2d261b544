//go:build realpg

package agent

import (
	"context"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// actingCluster begins something as soon as it has said that nothing is under way.
type actingCluster struct {
	*fakeCluster
	begin func()
}

func (c actingCluster) State(ctx context.Context) (crm.State, error) {
	defer c.begin()
	return c.fakeCluster.State(ctx)
}

// The primary is restarted as one, and an archive_command that hangs holds that up for some seconds only. Where Pacemaker
// begins to stop or demote it, it is not restarted.
func TestRealPrimaryIsRestartedWhereItIsAskedFor(t *testing.T) {
	a := realInstance{realAgent(t, "archive_mode = on\narchive_command = 'sleep 1000'\n")}
	a.promoted(t)
	a.sql(t, "select pg_switch_wal()")
	cluster := a.crm.(*fakeCluster)
	cluster.state = crm.State{Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}}}
	started := func() string { return a.sql(t, "select pg_postmaster_start_time()") }
	before := started()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()

	a.crm = actingCluster{cluster, func() { require.NoError(t, a.claim.ClaimDeath("stop")) }}
	a.wire()
	_, err := a.restarts.RestartPrimary(ctx)
	require.ErrorIs(t, err, fs.ErrExist)
	require.Equal(t, before, started())
	require.True(t, a.claim.IsTakenOver(), "the claim of the stop")

	a.crm = cluster
	a.wire()
	began := time.Now()
	_, err = a.restarts.RestartPrimary(ctx)
	require.NoError(t, err)
	require.Less(t, time.Since(began), 2*time.Minute)
	require.NotEqual(t, before, started())
	require.Equal(t, "f", a.sql(t, "select pg_is_in_recovery()"))
	require.NoFileExists(t, a.claim.DeathFile())
}

// A primary that does not come back with smaller settings does not start as a standby either. Its node's status says what it needs.
func TestRealARestartThatEndsHalfwayTellsTheWayOut(t *testing.T) {
	a := realInstance{realAgent(t, "max_connections = 110\n")}
	a.promoted(t)
	cluster := a.crm.(*fakeCluster)
	cluster.state = crm.State{Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}}}
	restart := func(connections string) error {
		a.configure(t, "max_connections = "+connections+"\n")
		a.sql(t, "SELECT pg_reload_conf()")
		require.Eventually(t, func() bool {
			next, err := a.db.NextSizes(t.Context())
			return err == nil && len(next) > 0
		}, time.Minute, timing.PollInterval)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := a.restarts.RestartPrimary(ctx)
		return err
	}
	require.NoError(t, restart("50"))
	require.Equal(t, "50", a.sql(t, "SHOW max_connections"))
	require.Empty(t, cluster.status["b"])

	require.Error(t, restart("2"), "fewer than are reserved for superusers")
	require.Contains(t, cluster.status["b"], "; to do: if it stays down, set max_connections=50 there, then crm_resource --cleanup -r pgsqld")
	require.Equal(t, cluster.status["b"], readMemory(a.memoryFile()).Trouble, "a later monitor takes it away")
	a.configure(t, "max_connections = 40\n")
	require.Error(t, a.server.StartStandby(t.Context()))
	a.configure(t, "max_connections = 50\n")
	require.NoError(t, a.server.StartStandby(t.Context()))
}
