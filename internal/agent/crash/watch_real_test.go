//go:build realpg

package crash_test

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/store/journal"
)

// A killed postmaster is reported once, and only where Pacemaker is to act on it.
func TestRealDeathOfPostmaster(t *testing.T) {
	managed := crm.Instance{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}
	for name, c := range map[string]struct {
		how      pg.ShutdownMode
		instance func(*crm.Instance)
		claimed  bool
		want     []string
	}{
		"killed":                     {how: pg.Kill, want: []string{"b pgsqld"}},
		"killed by the agent's stop": {how: pg.Kill, claimed: true},
		"killed in maintenance mode": {how: pg.Kill, instance: func(i *crm.Instance) { i.Managed = false }},
		"killed while it is demoted": {how: pg.Kill, instance: func(i *crm.Instance) { i.Pending = crm.Demoting }},
		"fast shutdown by hand":      {how: pg.Fast},
		"immediate shutdown by hand": {how: pg.Immediate},
	} {
		t.Run(name, func(t *testing.T) {
			a := agenttest.RealAgent(t, "")
			instance := managed
			if c.instance != nil {
				c.instance(&instance)
			}
			cluster := a.Cluster.(*agenttest.FakeCluster)
			cluster.ClusterState = crm.State{Instances: []crm.Instance{instance}}
			postmaster, err := a.DB.Watch()
			require.NoError(t, err)
			defer postmaster.Close()
			if c.claimed {
				require.NoError(t, a.Claim.ClaimOrAwait(t.Context()))
			}
			a.Down(t, c.how)
			require.NoError(t, postmaster.Ended(t.Context()))
			restarted, err := a.Crashes.HandleDeath(t.Context(), postmaster)
			require.NoError(t, err)
			require.False(t, restarted, "it is a standby")
			require.Equal(t, c.want, cluster.Failed)
			require.Equal(t, c.want == nil && !c.claimed, a.Claim.State() == claim.Unclaimed,
				"a claim stays, so that no other process handles the death")
		})
	}
}

// A killed primary is restarted at once. The second crash is left to Pacemaker, which may find a better node.
func TestRealPrimaryIsStartedInPlace(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.SQL(t, "create table t()")
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = crm.State{
		Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}},
	}
	kill := func() bool {
		postmaster, err := a.DB.Watch()
		require.NoError(t, err)
		defer postmaster.Close()
		require.NoError(t, syscall.Kill(postmaster.Pid(), syscall.SIGKILL))
		require.NoError(t, postmaster.Ended(t.Context()))
		restarted, err := a.Crashes.HandleDeath(t.Context(), postmaster)
		require.NoError(t, err)
		return restarted
	}
	require.True(t, kill())
	require.Equal(t, "f", a.SQL(t, "select pg_is_in_recovery() from (select count(*) from t) t"))
	crash := journal.Crash{Node: "b", Time: time.Unix(1_800_000_000, 0).UTC(), Took: time.Second}
	a.Crashes.CountRestart(crash)
	entries, err := journal.Read(journal.Path(t.TempDir(), "pgsqld"), journal.RecentPath(a.RunDir, "pgsqld"))
	require.NoError(t, err)
	require.Equal(t, []journal.Crash{crash}, journal.KnownCrashes(nil, entries))
	require.Equal(t, []journal.Crash{crash},
		journal.KnownCrashes(map[string]string{"c": cluster.Attributes["c crashes-pgsqld"]}, nil), "for the other nodes")
	require.Equal(t, []string{"b pgsqld"}, cluster.Counted)
	require.Empty(t, cluster.Failed)
	require.False(t, kill())
	require.Equal(t, []string{"b pgsqld"}, cluster.Failed)
}

// A replay may take longer than the watcher's timeout.
func TestRealReplayInPlaceOutlastsTheWatchersTimeout(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.SQL(t, "create table t as select generate_series(1, 300000)")
	a.Down(t, pg.Kill)
	require.NoError(t, a.Claim.ClaimRestart())
	require.True(t, a.Crashes.RecoverInPlace(expiresOnLaunch{t.Context(), a.Claim}))
	require.Equal(t, "300000", a.SQL(t, "select count(*) from t"))
}

// expiresOnLaunch is a context that expires when the watcher gives up its claim.
type expiresOnLaunch struct {
	context.Context // it is a context itself
	claim           *claim.Claim
}

func (o expiresOnLaunch) Err() error {
	if o.claim.State() != claim.Restarting {
		return context.DeadlineExceeded
	}
	return o.Context.Err()
}

// After a failed restart in place, Pacemaker is asked again: the instance may have become unmanaged.
func TestRealPacemakerIsAskedAgainAfterAFailedRestart(t *testing.T) {
	for name, managed := range map[string]bool{"managed": true, "in maintenance mode by then": false} {
		t.Run(name, func(t *testing.T) {
			a := agenttest.RealAgent(t, "")
			a.Promoted(t)
			a.Configure(t, "shared_buffers = 'much'\n")
			cluster := a.Cluster.(*agenttest.FakeCluster)
			a.Cluster = &changingCluster{FakeCluster: cluster, managed: []bool{true, managed}}
			a.Wire()
			postmaster, err := a.DB.Watch()
			require.NoError(t, err)
			defer postmaster.Close()
			a.Down(t, pg.Kill)
			restarted, err := a.Crashes.HandleDeath(t.Context(), postmaster)
			require.NoError(t, err)
			require.False(t, restarted)
			require.Equal(t, managed, len(cluster.Failed) == 1)
		})
	}
}

// changingCluster has a primary on b. managed says for each query in turn whether Pacemaker manages it.
type changingCluster struct {
	*agenttest.FakeCluster
	managed []bool
}

func (c *changingCluster) State(context.Context) (crm.State, error) {
	i := crm.Instance{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: c.managed[0]}
	c.managed = c.managed[1:]
	return crm.State{Quorum: true, Instances: []crm.Instance{i}}, nil
}

// The watcher has the parameters from when it was started.
func TestRealNoRestartWithOldParameters(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Kill)
	a.RememberNow(func(m *assembly.ActionState) { m.StartsWith = a.Crashes.StartsWith() })
	require.Equal(t, crash.RestartInPlace, a.Crashes.ChooseAfterKill(t.Context(), crm.State{}))
	a.Conf.StartOpts = "-c work_mem=8MB"
	require.Equal(t, crash.FailOver, a.Crashes.ChooseAfterKill(t.Context(), crm.State{}))
}

// The new program may be PAF, whose stop would not wait for the server that is being started.
func TestRealNoRestartByAProgramThatWasReplaced(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Kill)
	a.Host = system.LocalHost("/proc/self/exe", nil)
	a.Wire()
	require.Equal(t, crash.RestartInPlace, a.Crashes.ChooseAfterKill(t.Context(), crm.State{}))
	a.Host = system.LocalHost("/bin/sh", nil)
	a.Wire()
	require.Equal(t, crash.FailOver, a.Crashes.ChooseAfterKill(t.Context(), crm.State{}))
}
