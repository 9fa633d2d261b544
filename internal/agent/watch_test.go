package agent

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The fail count is left alone as long as Pacemaker recovers the instance, and put right once.
func TestFailCountOfAReportedDeath(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.runDir = t.TempDir()
	require.NoError(t, os.WriteFile(a.reportedFile(), []byte("3"), 0o600))
	a.countOnce(t.Context())
	require.Empty(t, cluster.countedOnce, "the recovery goes on")

	long := time.Now().Add(-time.Minute)
	require.NoError(t, os.Chtimes(a.reportedFile(), long, long))
	a.countOnce(t.Context())
	a.countOnce(t.Context())
	require.Equal(t, []int{3}, cluster.countedOnce)
}

// A watcher whose time is over leaves the report to the monitors.
func TestNoReportIsClaimedTooLate(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.runDir = t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, a.reportDeath(ctx))
	require.False(t, a.isReported())
	require.Empty(t, cluster.failed)
	require.NoError(t, a.reportDeath(t.Context()))
	require.True(t, a.isReported())
}

// Two deaths and a refused promotion must not reach a migration-threshold of five.
func TestASecondDeathPutsTheFirstOnesCountRight(t *testing.T) {
	a, cluster := newTestAgent(nil)
	a.runDir = t.TempDir()
	require.NoError(t, a.reportDeath(t.Context()))
	require.Empty(t, cluster.countedOnce)
	require.NoError(t, a.reportDeath(t.Context()))
	require.Len(t, cluster.countedOnce, 1)
}

func TestAWatcherOfAnotherProgramIsToldByItsAge(t *testing.T) {
	a, _ := newTestAgent(nil)
	a.runDir = t.TempDir()
	a.self = a.path(".program")
	require.NoError(t, os.WriteFile(a.self, nil, 0o600))
	require.NoError(t, os.WriteFile(a.watchLock(), nil, 0o600))
	require.False(t, a.installedSinceWatcher())
	require.Eventually(t, func() bool { // times of files go in steps
		return os.Chmod(a.self, 0o700) == nil && a.installedSinceWatcher()
	}, time.Minute, pollEvery)
}
