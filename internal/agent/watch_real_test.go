//go:build realpg

package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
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
		"killed":                       {how: pg.Kill, want: []string{"b pgsqld"}},
		"killed by the agent's stop":   {how: pg.Kill, claimed: true},
		"killed in maintenance mode":   {how: pg.Kill, instance: func(i *crm.Instance) { i.Managed = false }},
		"killed while it is demoted":   {how: pg.Kill, instance: func(i *crm.Instance) { i.Pending = crm.Demoting }},
		"shut down by a person":        {how: pg.Fast},
		"shut down at once, by nobody": {how: pg.Immediate},
	} {
		t.Run(name, func(t *testing.T) {
			a := realAgent(t, "")
			instance := managed
			if c.instance != nil {
				c.instance(&instance)
			}
			cluster := a.crm.(*fakeCluster)
			cluster.state = crm.State{Instances: []crm.Instance{instance}}
			postmaster, err := a.db.Watch()
			require.NoError(t, err)
			defer postmaster.Close()
			if c.claimed {
				require.NoError(t, a.claim.ClaimDeath("stop"))
			}
			realInstance{a}.down(t, c.how)
			require.NoError(t, postmaster.Ended(t.Context()))
			restarted, err := a.crashes.DealWithDeath(t.Context(), postmaster)
			require.NoError(t, err)
			require.False(t, restarted, "it is a standby")
			require.Equal(t, c.want, cluster.failed)
			require.Equal(t, c.want == nil && !c.claimed, a.claim.ClaimDeath("monitor") == nil, "whoever comes later leaves it")
		})
	}
}

// A killed primary is back at once, and the second time Pacemaker may find a better node.
func TestRealPrimaryIsStartedInPlace(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.sql(t, "create table t()")
	cluster := a.crm.(*fakeCluster)
	cluster.state = crm.State{Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}}}
	kill := func() bool {
		postmaster, err := a.db.Watch()
		require.NoError(t, err)
		defer postmaster.Close()
		require.NoError(t, syscall.Kill(postmaster.Pid(), syscall.SIGKILL))
		require.NoError(t, postmaster.Ended(t.Context()))
		restarted, err := a.crashes.DealWithDeath(t.Context(), postmaster)
		require.NoError(t, err)
		return restarted
	}
	require.True(t, kill())
	require.Equal(t, "f", a.sql(t, "select pg_is_in_recovery() from (select count(*) from t) t"))
	crash := past.Crash{Node: "b", Time: time.Unix(1_800_000_000, 0).UTC(), Took: time.Second}
	a.crashes.CountRestart(crash)
	journal, err := past.Read(past.Path(t.TempDir(), "pgsqld"), past.RecentPath(a.runDir, "pgsqld"))
	require.NoError(t, err)
	require.Equal(t, []past.Crash{crash}, past.KnownCrashes(nil, journal))
	require.Equal(t, []past.Crash{crash}, past.KnownCrashes(map[string]string{"c": cluster.private["c crashes-pgsqld"]}, nil), "for the other nodes")
	require.Equal(t, []string{"b pgsqld"}, cluster.counted)
	require.Empty(t, cluster.failed)
	require.False(t, kill())
	require.Equal(t, []string{"b pgsqld"}, cluster.failed)
}

// A replay may take longer than the watcher has for its decision.
func TestRealReplayInPlaceOutlastsTheWatchersTime(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.sql(t, "create table t as select generate_series(1, 300000)")
	a.down(t, pg.Kill)
	require.NoError(t, a.claim.ClaimRestart())
	require.True(t, a.crashes.RecoverInPlace(overOnceLaunched{t.Context(), a.claim.DeathFile()}))
	require.Equal(t, "300000", a.sql(t, "select count(*) from t"))
}

// overOnceLaunched is a time that ends when the watcher gives up its claim.
type overOnceLaunched struct {
	context.Context //nolint:containedctx // it is one
	deathFile       string
}

func (o overOnceLaunched) Err() error {
	if claim, _ := os.ReadFile(o.deathFile); len(claim) == 0 {
		return context.DeadlineExceeded
	}
	return o.Context.Err()
}

// After a restart in place that has failed, Pacemaker is asked anew: somebody may have taken the instance out of its hands.
func TestRealFailedRestartIsJudgedAnew(t *testing.T) {
	for name, managed := range map[string]bool{"managed": true, "in maintenance mode by then": false} {
		t.Run(name, func(t *testing.T) {
			a := realInstance{realAgent(t, "")}
			a.promoted(t)
			a.configure(t, "shared_buffers = 'much'\n")
			cluster := a.crm.(*fakeCluster)
			a.crm = &changingCluster{fakeCluster: cluster, managed: []bool{true, managed}}
			a.wire()
			postmaster, err := a.db.Watch()
			require.NoError(t, err)
			defer postmaster.Close()
			a.down(t, pg.Kill)
			restarted, err := a.crashes.DealWithDeath(t.Context(), postmaster)
			require.NoError(t, err)
			require.False(t, restarted)
			require.Equal(t, managed, len(cluster.failed) == 1)
		})
	}
}

// changingCluster has a primary on b, and says for each question whether that is managed.
type changingCluster struct {
	*fakeCluster
	managed []bool
}

func (c *changingCluster) State(context.Context) (crm.State, error) {
	i := crm.Instance{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: c.managed[0]}
	c.managed = c.managed[1:]
	return crm.State{Quorum: true, Instances: []crm.Instance{i}}, nil
}

// While the watcher may start the server, no backend that is left makes an action believe that it has: one in its first
// moment, or in its last, looks like a postmaster.
func TestRealActionsWaitForTheServerItself(t *testing.T) {
	a := realAgent(t, "")
	watcher, err := a.claim.LockWatch()
	require.NoError(t, err)
	defer watcher.Close()
	require.NoError(t, a.claim.ClaimRestart())
	require.True(t, a.server.PostmasterRuns())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, a.claim.ClaimOrAwait(ctx), claim.ErrRestarting)
}

// A monitor may see a death before the watcher is woken. It leaves it to one that lives, but not for ever.
func TestRealAMonitorLeavesADeathToTheWatcher(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.down(t, pg.Kill)
	a.req.Request = recurringMonitor()
	watcher, err := a.claim.LockWatch()
	require.NoError(t, err)
	defer watcher.Close()
	claimed := make(chan error, 1)
	time.AfterFunc(claim.ClaimWait/10, func() { claimed <- errors.Join(a.claim.ClaimRestart(), os.Truncate(a.claim.DeathFile(), 0)) })
	_, _, err = a.server.FindProcesses(t.Context())
	require.NoError(t, err)
	require.NoError(t, <-claimed)

	require.NoError(t, os.Remove(a.claim.DeathFile()))
	_, _, err = a.server.FindProcesses(t.Context())
	require.NoError(t, err)
	require.ErrorIs(t, a.claim.ClaimRestart(), fs.ErrExist, "a watcher that hangs has lost its turn")
}

// No action says that a killed server is down as long as the watcher may start it.
func TestRealNoActionFindsTheServerDownTooEarly(t *testing.T) {
	a := realInstance{realAgent(t, "primary_conninfo = 'application_name=b'\n")}
	a.promoted(t)
	a.down(t, pg.Kill)
	watcher, err := a.claim.LockWatch()
	require.NoError(t, err)
	defer watcher.Close()
	require.NoError(t, a.claim.ClaimRestart())
	a.req.Request = ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000", "OCF_RESKEY_crm_feature_set=3.16.2",
		"OCF_RESKEY_CRM_meta_clone=0", "OCF_RESKEY_CRM_meta_promoted_max=1", "OCF_RESKEY_CRM_meta_notify=true",
	}, time.Now())
	for _, name := range []string{"start", "stop", "monitor", "demote"} {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		_, err := actions[name](a.agent, ctx)
		cancel()
		require.ErrorContains(t, err, claim.ErrRestarting.Error(), name)
	}
}

// Whenever a stop begins, nothing runs after it, and Pacemaker hears of no failure of what it has stopped.
func TestRealStopWhileTheServerIsStartedInPlace(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	cluster := a.crm.(*fakeCluster)
	cluster.state = crm.State{Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}}}
	for delay := time.Duration(0); delay < 200*time.Millisecond; delay += 10 * time.Millisecond {
		postmaster, err := a.db.Watch()
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(postmaster.Pid(), syscall.SIGKILL))
		require.NoError(t, postmaster.Ended(t.Context()))
		watcher, err := a.claim.LockWatch()
		require.NoError(t, err)
		ended := make(chan error)
		go func() {
			defer watcher.Close()
			_, err := a.crashes.DealWithDeath(t.Context(), postmaster)
			ended <- err
		}()

		stopping, _ := newTestAgent(map[string]string{})
		stopping.conf = a.conf
		stopping.useRunDir(a.runDir)
		stopping.req.Request = ocf.ParseRequest([]string{"stop"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000"}, time.Now())
		stopping.useInstance()
		time.Sleep(delay) // not for anything: it is the moment that is tested
		_, err = stopping.stop(t.Context())
		require.NoError(t, err)
		for range 2 {
			found, err := a.db.Processes()
			require.NoError(t, err)
			require.False(t, found.Running(), "a stop after %s: %+v", delay, found)
			if ended != nil {
				require.NoError(t, <-ended)
				ended = nil
			}
		}
		require.Empty(t, cluster.failed, "a stop after %s", delay)
		postmaster.Close()
		for _, name := range []string{a.claim.DeathFile(), a.server.RestartedFile()} {
			_ = os.Remove(name)
		}
		_, err = a.db.Launch(t.Context())
		require.NoError(t, err)
		require.Eventually(t, func() bool { return a.db.PostmasterStatus() == pg.StatusReady }, time.Minute, timing.PollInterval)
	}
}

// The watcher has the parameters of the time when it was started.
func TestRealNoRestartWithOldParameters(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.down(t, pg.Kill)
	a.rememberNow(func(m *actionState) { m.StartsWith = a.crashes.StartsWith() })
	require.Equal(t, crash.InPlace, a.crashes.QuickestWay(t.Context(), crm.State{}))
	a.conf.StartOpts = "-c work_mem=8MB"
	require.Equal(t, crash.ByPacemaker, a.crashes.QuickestWay(t.Context(), crm.State{}))
}

// A restart that cannot be noted would be followed by another one at each crash.
func TestRealNoRestartWithoutItsNote(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.down(t, pg.Kill)
	require.NoError(t, os.Mkdir(a.server.RestartedFile(), 0o700))
	long := time.Now().Add(-time.Hour)
	require.NoError(t, os.Chtimes(a.server.RestartedFile(), long, long))
	require.Error(t, a.server.RestartInPlace(t.Context()))
	require.False(t, a.server.PostmasterRuns())
}

// An action that has no room for its claim forbids the watcher to start anything nevertheless.
func TestRealDeathWithoutRoomForAClaim(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, syscall.Mount("tmpfs", a.runDir, "tmpfs", 0, "nr_inodes=8"))
	defer func() { require.NoError(t, syscall.Unmount(a.runDir, syscall.MNT_DETACH)) }()
	lock, err := a.claim.LockWatch()
	require.NoError(t, err)
	defer lock.Close()
	var filled []string
	for err == nil {
		name := filepath.Join(a.runDir, string(rune('a'+len(filled))))
		if err = os.WriteFile(name, nil, 0o600); err == nil {
			filled = append(filled, name)
		}
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.NoError(t, a.claim.ClaimOrAwait(t.Context()))
	require.NoFileExists(t, a.claim.DeathFile())
	for _, name := range filled {
		require.NoError(t, os.Remove(name))
	}
	require.ErrorIs(t, a.claim.ClaimRestart(), claim.ErrForbidden)
	require.NoError(t, lock.Close())
	a.claim.EnsureWatcher(t.Context())
	require.NoError(t, a.claim.ClaimRestart(), "the next watcher may")
	require.ErrorIs(t, a.claim.ClaimRestart(), fs.ErrExist)
}

// Its successor may be PAF, whose stop would not wait for the server that is being started.
func TestRealNoRestartByAProgramThatWasReplaced(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.down(t, pg.Kill)
	a.host = system.LocalHost("/proc/self/exe", nil)
	a.wire()
	require.Equal(t, crash.InPlace, a.crashes.QuickestWay(t.Context(), crm.State{}))
	a.host = system.LocalHost("/bin/sh", nil)
	a.wire()
	require.Equal(t, crash.ByPacemaker, a.crashes.QuickestWay(t.Context(), crm.State{}))
}

// The watcher itself takes the way by a standby: Pacemaker hears of no failure, and the server stays down.
func TestRealCrashedPrimaryIsKeptDown(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	a.conf.SyncGuard, a.conf.AfterCrash = true, metadata.AfterCrashFailover
	a.rememberNow(func(m *actionState) { *m = followedByTwo() })
	cluster := &takingOver{fakeCluster: a.crm.(*fakeCluster), then: promotedOn("a")}
	a.crm, cluster.private = cluster, withoutPAF()
	a.wire()
	postmaster, err := a.db.Watch()
	require.NoError(t, err)
	defer postmaster.Close()
	a.down(t, pg.Kill)
	restarted, err := a.crashes.DealWithDeath(t.Context(), postmaster)
	require.NoError(t, err)
	require.False(t, restarted || a.server.PostmasterRuns())
	require.Equal(t, "pgsqld-clone b", cluster.was)
	require.Empty(t, cluster.failed)
	require.Empty(t, cluster.keptDown)

	require.NoError(t, a.crashes.KeepDown(t.Context(), "pgsqld-clone"))
	_, err = a.demote(t.Context())
	require.NoError(t, err)
	require.False(t, a.server.PostmasterRuns(), "the demotion of a switchover that was under way leaves it down")
}

// The first monitor of the new role may be far away.
func TestRealAPromotionSeesToAWatcher(t *testing.T) {
	a := realAgent(t, "")
	program := filepath.Join(t.TempDir(), "agent")
	a.host = system.LocalHost(program, nil)
	a.wire()
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\n: >\"$0.$1\"\n"), 0o700))
	a.req.Request = ocf.ParseRequest([]string{metadata.Promote}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_timeout=60000",
		"OCF_RESKEY_CRM_meta_notify_unpromoted_uname=b", "OCF_RESKEY_CRM_meta_notify_promote_uname=b",
	}, time.Now())
	code, err := a.promote(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.Eventually(t, func() bool { _, err := os.Stat(program + "." + string(background.WatchPostmaster)); return err == nil }, time.Minute, timing.PollInterval)
}

func TestRealARefusedPromotionPutsTheCountRight(t *testing.T) {
	a := realAgent(t, "")
	require.NoError(t, os.WriteFile(a.crashes.ReportedFile(), []byte("2"), 0o600))
	_, err := a.promote(t.Context())
	require.Error(t, err, "Pacemaker has named no voters")
	require.Equal(t, []int{2}, a.crm.(*fakeCluster).countedOnce)
}
