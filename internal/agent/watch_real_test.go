//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
)

// No action says that a killed server is down as long as the watcher may start it.
func TestRealNoActionFindsTheServerDownTooEarly(t *testing.T) {
	a := agenttest.RealAgent(t, "primary_conninfo = 'application_name=b'\n")
	a.Promoted(t)
	a.Down(t, pg.Kill)
	watcher, err := a.Claim.BecomeWatcher()
	require.NoError(t, err)
	defer watcher.Close()
	require.NoError(t, a.Claim.ClaimRestart())
	a.Req.Request = ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000",
		"OCF_RESKEY_crm_feature_set=3.16.2",
		"OCF_RESKEY_CRM_meta_clone=0", "OCF_RESKEY_CRM_meta_promoted_max=1", "OCF_RESKEY_CRM_meta_notify=true",
	}, time.Now())
	for _, name := range []string{"start", "stop", "monitor", "demote"} {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		_, err := actions[name](actionsOn(a.Parts), ctx)
		cancel()
		require.ErrorContains(t, err, claim.ErrRestarting.Error(), name)
	}
}

// Whenever a stop begins, nothing runs after it, and no failure of the stopped server is reported to Pacemaker.
func TestRealStopWhileTheServerIsStartedInPlace(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = crm.State{
		Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}},
	}
	for delay := time.Duration(0); delay < 200*time.Millisecond; delay += 10 * time.Millisecond {
		postmaster, err := a.DB.Watch()
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(postmaster.Pid(), syscall.SIGKILL))
		require.NoError(t, postmaster.Ended(t.Context()))
		watcher, err := a.Claim.BecomeWatcher()
		require.NoError(t, err)
		ended := make(chan error)
		go func() {
			defer watcher.Close()
			_, err := a.Crashes.HandleDeath(t.Context(), postmaster)
			ended <- err
		}()

		stopping, _ := agenttest.New(map[string]string{})
		*stopping.Conf = *a.Conf
		stopping.UseRunDir(a.RunDir)
		stopping.Req.Request = ocf.ParseRequest([]string{"stop"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000"},
			time.Now())
		stopping.UseInstance()
		time.Sleep(delay) // not for anything: it is the moment that is tested
		_, err = actionsOn(stopping.Parts).stop(t.Context())
		require.NoError(t, err)
		for range 2 {
			found, err := a.DB.Processes()
			require.NoError(t, err)
			require.False(t, found.Running(), "a stop after %s: %+v", delay, found)
			if ended != nil {
				require.NoError(t, <-ended)
				ended = nil
			}
		}
		require.Empty(t, cluster.Failed, "a stop after %s", delay)
		postmaster.Close()
		_ = a.Claim.Release()
		_ = os.Remove(a.Server.RestartedFile())
		_, err = a.DB.Launch(t.Context())
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			return a.DB.PostmasterStatus() == pg.StatusReady
		}, time.Minute, timing.PollInterval)
	}
}

// The watcher lets a standby take over: no failure is reported to Pacemaker, and the server stays down.
func TestRealCrashedPrimaryIsKeptDown(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Conf.SyncGuard, a.Conf.AfterCrash = true, metadata.AfterCrashFailover
	a.RememberNow(func(m *assembly.ActionState) { *m = agenttest.FollowedByTwo() })
	cluster := &agenttest.TakingOver{FakeCluster: a.Cluster.(*agenttest.FakeCluster), Then: agenttest.PromotedOn("a")}
	a.Cluster, cluster.Attributes = cluster, agenttest.WithoutPAF()
	a.Wire()
	postmaster, err := a.DB.Watch()
	require.NoError(t, err)
	defer postmaster.Close()
	a.Down(t, pg.Kill)
	restarted, err := a.Crashes.HandleDeath(t.Context(), postmaster)
	require.NoError(t, err)
	require.False(t, restarted || a.Server.PostmasterRuns())
	require.Equal(t, "pgsqld-clone b", cluster.Was)
	require.Empty(t, cluster.Failed)
	require.Empty(t, cluster.KeptDown)

	require.NoError(t, a.Crashes.Ban(t.Context(), "pgsqld-clone"))
	_, err = actionsOn(a.Parts).demote(t.Context())
	require.NoError(t, err)
	require.False(t, a.Server.PostmasterRuns(), "the demotion of a switchover that was under way leaves it down")
}

// The first monitor of the new role may be far away.
func TestRealAPromotionStartsAWatcher(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	program := filepath.Join(t.TempDir(), "agent")
	a.Host = system.LocalHost(program, nil)
	a.Wire()
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\n: >\"$0.$1\"\n"), 0o700))
	a.Req.Request = ocf.ParseRequest([]string{metadata.Promote}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000",
		"OCF_RESKEY_CRM_meta_notify_unpromoted_uname=b", "OCF_RESKEY_CRM_meta_notify_promote_uname=b",
	}, time.Now())
	code, err := actionsOn(a.Parts).promote(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.Eventually(t, func() bool {
		_, err := os.Stat(program + "." + string(background.WatchPostmaster))
		return err == nil
	}, time.Minute, timing.PollInterval)
}

func TestRealARefusedPromotionCorrectsTheFailCount(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	require.NoError(t, os.WriteFile(a.Crashes.ReportedFile(), []byte("2"), 0o600))
	_, err := actionsOn(a.Parts).promote(t.Context())
	require.Error(t, err, "Pacemaker has named no voters")
	require.Equal(t, []int{2}, a.Cluster.(*agenttest.FakeCluster).CountedOnce)
}
