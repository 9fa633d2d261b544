package agent

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
)

// The fail count is left alone as long as Pacemaker recovers the instance, and put right once.
func TestFailCountOfAReportedDeath(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, os.WriteFile(a.crashes.reportedFile(), []byte("3"), 0o600))
	a.crashes.countOnce(t.Context())
	require.Empty(t, cluster.countedOnce, "the recovery goes on")

	long := time.Now().Add(-time.Minute)
	require.NoError(t, os.Chtimes(a.crashes.reportedFile(), long, long))
	a.crashes.countOnce(t.Context())
	a.crashes.countOnce(t.Context())
	require.Equal(t, []int{3}, cluster.countedOnce)
}

// A watcher whose time is over leaves the report to the monitors.
func TestNoReportIsClaimedTooLate(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, a.crashes.reportDeath(ctx))
	require.False(t, a.claim.isReported())
	require.Empty(t, cluster.failed)
	require.NoError(t, a.crashes.reportDeath(t.Context()))
	require.True(t, a.claim.isReported())
}

// Two deaths and a refused promotion must not reach a migration-threshold of five.
func TestASecondDeathPutsTheFirstOnesCountRight(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, a.crashes.reportDeath(t.Context()))
	require.Empty(t, cluster.countedOnce)
	require.NoError(t, a.crashes.reportDeath(t.Context()))
	require.Len(t, cluster.countedOnce, 1)
}

func TestACrashThatIsOnlyCountedPutsTheCountRightFirst(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	require.NoError(t, a.crashes.reportDeath(t.Context()))
	a.crashes.countCrash(t.Context())
	require.Len(t, cluster.countedOnce, 1)
}

func TestNoReportThatWouldReachTheThresholdTooSoon(t *testing.T) {
	for _, c := range []struct {
		left                  int
		uncorrected, reported bool
	}{{3, false, true}, {3, true, true}, {2, false, false}, {2, true, false}, {1, false, true}, {1, true, false}} {
		a, cluster := newTestAgent(nil)
		a.useRunDir(t.TempDir())
		require.NoError(t, os.WriteFile(a.claim.deathFile(), []byte(restartClaim), 0o600))
		if c.uncorrected {
			require.NoError(t, os.WriteFile(a.crashes.reportedFile(), []byte("1"), 0o600))
		}
		state := crm.State{Counts: []crm.Count{{Resource: a.req.Instance, Node: a.req.Node(), Left: c.left}}}
		require.NoError(t, a.crashes.reportOrLeave(t.Context(), state))
		require.Equal(t, c.reported, len(cluster.failed) == 1, "%+v", c)
		require.Equal(t, c.reported, a.claim.isReported(), "%+v", c)
		require.Equal(t, c.uncorrected, len(cluster.countedOnce) == 1, "%+v", c)
	}
}

func TestAWatcherOfAnotherProgramIsToldByItsAge(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.useRunDir(t.TempDir())
	program := a.dir.path(".program")
	a.host = system.LocalHost(program, nil)
	a.wire()
	require.NoError(t, os.WriteFile(program, nil, 0o600))
	require.NoError(t, os.WriteFile(a.claim.watchLock(), nil, 0o600))
	require.False(t, a.host.InstalledSince(a.claim.watchLock()))
	require.Eventually(t, func() bool { // times of files go in steps
		return os.Chmod(program, 0o700) == nil && a.host.InstalledSince(a.claim.watchLock())
	}, time.Minute, pollInterval)
}
