package agent

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// The fail count is left alone as long as Pacemaker recovers the instance, and put right once.
func TestFailCountOfAReportedDeath(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, os.WriteFile(a.crashes.ReportedFile(), []byte("3"), 0o600))
	a.crashes.CountOnce(t.Context())
	require.Empty(t, cluster.countedOnce, "the recovery goes on")

	long := time.Now().Add(-time.Minute)
	require.NoError(t, os.Chtimes(a.crashes.ReportedFile(), long, long))
	a.crashes.CountOnce(t.Context())
	a.crashes.CountOnce(t.Context())
	require.Equal(t, []int{3}, cluster.countedOnce)
}

// A watcher whose time is over leaves the report to the monitors.
func TestNoReportIsClaimedTooLate(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, a.crashes.ReportDeath(ctx))
	require.False(t, a.claim.IsReported())
	require.Empty(t, cluster.failed)
	require.NoError(t, a.crashes.ReportDeath(t.Context()))
	require.True(t, a.claim.IsReported())
}

// Two deaths and a refused promotion must not reach a migration-threshold of five.
func TestASecondDeathPutsTheFirstOnesCountRight(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, a.crashes.ReportDeath(t.Context()))
	require.Empty(t, cluster.countedOnce)
	require.NoError(t, a.crashes.ReportDeath(t.Context()))
	require.Len(t, cluster.countedOnce, 1)
}

func TestACrashThatIsOnlyCountedPutsTheCountRightFirst(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, a.crashes.ReportDeath(t.Context()))
	a.crashes.CountCrash(t.Context())
	require.Len(t, cluster.countedOnce, 1)
}

func TestNoReportThatWouldReachTheThresholdTooSoon(t *testing.T) {
	for _, c := range []struct {
		left                  int
		uncorrected, reported bool
	}{{3, false, true}, {3, true, true}, {2, false, false}, {2, true, false}, {1, false, true}, {1, true, false}} {
		a, cluster := newTestAgent(nil)
		a.useRunDir(t.TempDir())
		require.NoError(t, os.WriteFile(a.claim.DeathFile(), []byte(claim.RestartClaim), 0o600))
		if c.uncorrected {
			require.NoError(t, os.WriteFile(a.crashes.ReportedFile(), []byte("1"), 0o600))
		}
		state := crm.State{Counts: []crm.Count{{Resource: a.req.Instance, Node: a.req.Node(), Left: c.left}}}
		require.NoError(t, a.crashes.ReportOrLeave(t.Context(), state))
		require.Equal(t, c.reported, len(cluster.failed) == 1, "%+v", c)
		require.Equal(t, c.reported, a.claim.IsReported(), "%+v", c)
		require.Equal(t, c.uncorrected, len(cluster.countedOnce) == 1, "%+v", c)
	}
}

func TestAWatcherOfAnotherProgramIsToldByItsAge(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	program := a.dir.Path(".program")
	a.host = system.LocalHost(program, nil)
	a.wire()
	require.NoError(t, os.WriteFile(program, nil, 0o600))
	require.NoError(t, os.WriteFile(a.claim.WatchLock(), nil, 0o600))
	require.False(t, a.host.InstalledSince(a.claim.WatchLock()))
	require.Eventually(t, func() bool { // times of files go in steps
		return os.Chmod(program, 0o700) == nil && a.host.InstalledSince(a.claim.WatchLock())
	}, time.Minute, timing.PollInterval)
}
