package claim_test

import (
	"context"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// An action never finds the server down while the watcher may still start it.
func TestADeathBelongsToOneProcess(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Claim.ClaimOrAwait(t.Context()))
	require.ErrorIs(t, a.Claim.ClaimRestart(), fs.ErrExist, "the watcher comes too late")
	require.NoError(t, a.Claim.ClaimOrAwait(t.Context()), "another action does not wait for the first one")

	for how, over := range map[string]func(watcher io.Closer) error{
		"the watcher has ended":       io.Closer.Close,
		"the server has been started": func(io.Closer) error { return a.Claim.EndRestart() },
	} {
		t.Run(how, func(t *testing.T) {
			a.UseRunDir(t.TempDir())
			watcher, err := a.Claim.BecomeWatcher()
			require.NoError(t, err)
			defer watcher.Close()
			require.NoError(t, a.Claim.ClaimRestart())
			began := time.Now()
			time.AfterFunc(100*time.Millisecond, func() { _ = over(watcher) })
			require.NoError(t, a.Claim.ClaimOrAwait(t.Context()))
			require.GreaterOrEqual(t, time.Since(began), 100*time.Millisecond)
		})
	}
}

// A stop does not wait for a restart that `pgsqlms restart` has requested: a failed stop gets the node fenced.
func TestAStopEndsARequestedRestart(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, os.WriteFile(a.Claim.LockFile(), nil, 0o600))
	// With --no-fork, the lock holder itself has the argument by which it is recognized.
	restart := exec.Command("flock", "--no-fork", a.Claim.LockFile(), "cat", "-", string(background.RestartPrimary))
	stdin, err := restart.StdinPipe()
	require.NoError(t, err)
	defer stdin.Close()
	require.NoError(t, restart.Start())
	ended := make(chan error, 1)
	go func() { ended <- restart.Wait() }()
	require.Eventually(t, func() bool {
		holder, err := runner.LockHolder(a.Claim.LockFile())
		line, _ := os.ReadFile("/proc/" + strconv.Itoa(holder) + "/cmdline")
		return err == nil && strings.HasPrefix(string(line), "cat")
	}, time.Minute, time.Millisecond)
	require.NoError(t, a.Claim.ClaimRestart())
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	require.NoError(t, a.Claim.TakeOver(ctx))
	require.True(t, a.Claim.IsTakenOver())
	require.ErrorContains(t, <-ended, "terminated")
}
