package crash_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
)

// The fail count is left alone while Pacemaker recovers the instance, and is then corrected once.
func TestFailCountOfAReportedDeath(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, os.WriteFile(a.Crashes.ReportedFile(), []byte("3"), 0o600))
	a.Crashes.CorrectDoubleCount(t.Context())
	require.Empty(t, cluster.CountedOnce, "the recovery goes on")

	long := time.Now().Add(-time.Minute)
	require.NoError(t, os.Chtimes(a.Crashes.ReportedFile(), long, long))
	a.Crashes.CorrectDoubleCount(t.Context())
	a.Crashes.CorrectDoubleCount(t.Context())
	require.Equal(t, []int{3}, cluster.CountedOnce)
}

// A watcher that has timed out leaves the report to the monitors.
func TestNoReportIsClaimedTooLate(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, a.Crashes.ReportDeath(ctx))
	require.False(t, a.Claim.IsReported())
	require.Empty(t, cluster.Failed)
	require.NoError(t, a.Crashes.ReportDeath(t.Context()))
	require.True(t, a.Claim.IsReported())
}

// Two deaths and a refused promotion must not reach a migration-threshold of five.
func TestASecondDeathCorrectsTheFirstOnesCount(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Crashes.ReportDeath(t.Context()))
	require.Empty(t, cluster.CountedOnce)
	require.NoError(t, a.Crashes.ReportDeath(t.Context()))
	require.Len(t, cluster.CountedOnce, 1)
}

func TestCountingACrashCorrectsAnEarlierCountFirst(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Crashes.ReportDeath(t.Context()))
	a.Crashes.CountCrash(t.Context())
	require.Len(t, cluster.CountedOnce, 1)
}

func TestNoReportThatWouldReachTheThresholdTooSoon(t *testing.T) {
	for _, c := range []struct {
		left                  int
		uncorrected, reported bool
	}{{3, false, true}, {3, true, true}, {2, false, false}, {2, true, false}, {1, false, true}, {1, true, false}} {
		a, cluster := agenttest.New(nil)
		a.UseRunDir(t.TempDir())
		claimAsWatcher(t, a)
		if c.uncorrected {
			require.NoError(t, os.WriteFile(a.Crashes.ReportedFile(), []byte("1"), 0o600))
		}
		state := crm.State{Counts: []crm.FailureMargin{{Resource: a.Req.Instance, Node: a.Req.Node(), Left: c.left}}}
		require.NoError(t, a.Crashes.ReportOrLeave(t.Context(), state))
		require.Equal(t, c.reported, len(cluster.Failed) == 1, "%+v", c)
		require.Equal(t, c.reported, a.Claim.IsReported(), "%+v", c)
		require.Equal(t, c.uncorrected, len(cluster.CountedOnce) == 1, "%+v", c)
	}
}

// claimAsWatcher takes the watcher's lock for the rest of the test, and claims a death.
func claimAsWatcher(t *testing.T, a *agenttest.Agent) {
	t.Helper()
	lock, err := a.Claim.BecomeWatcher()
	require.NoError(t, err)
	t.Cleanup(func() { lock.Close() })
	require.NoError(t, a.Claim.ClaimRestart())
}
