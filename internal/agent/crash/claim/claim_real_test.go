//go:build realpg

package claim_test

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

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/pg"
)

// While the watcher may still start the server, actions wait even if they see a postmaster: a leftover backend looks
// like one just after its fork and just before its exit.
func TestRealActionsWaitForTheServerItself(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	watcher, err := a.Claim.BecomeWatcher()
	require.NoError(t, err)
	defer watcher.Close()
	require.NoError(t, a.Claim.ClaimRestart())
	require.True(t, a.Server.PostmasterRuns())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, a.Claim.ClaimOrAwait(ctx), claim.ErrRestarting)
}

// A monitor may see a death before the watcher wakes up. It leaves the death to a living watcher, but only briefly.
func TestRealAMonitorLeavesADeathToTheWatcher(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Kill)
	a.Req.Request = agenttest.RecurringMonitor()
	watcher, err := a.Claim.BecomeWatcher()
	require.NoError(t, err)
	defer watcher.Close()
	claimed := make(chan error, 1)
	time.AfterFunc(claim.YieldTimeout/10, func() {
		claimed <- errors.Join(a.Claim.ClaimRestart(), a.Claim.EndRestart())
	})
	_, _, err = a.Server.FindProcesses(t.Context())
	require.NoError(t, err)
	require.NoError(t, <-claimed)

	require.NoError(t, os.Remove(a.Claim.DeathFile()))
	_, _, err = a.Server.FindProcesses(t.Context())
	require.NoError(t, err)
	require.ErrorIs(t, a.Claim.ClaimRestart(), fs.ErrExist, "a watcher that hangs has lost its turn")
}

// An action that cannot create the death file still keeps the watcher from starting the server.
func TestRealDeathWithoutRoomForAClaim(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, syscall.Mount("tmpfs", a.RunDir, "tmpfs", 0, "nr_inodes=8"))
	defer func() { require.NoError(t, syscall.Unmount(a.RunDir, syscall.MNT_DETACH)) }()
	lock, err := a.Claim.BecomeWatcher()
	require.NoError(t, err)
	defer lock.Close()
	var filled []string
	for err == nil {
		name := filepath.Join(a.RunDir, string(rune('a'+len(filled))))
		if err = os.WriteFile(name, nil, 0o600); err == nil {
			filled = append(filled, name)
		}
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.NoError(t, a.Claim.ClaimOrAwait(t.Context()))
	require.NoFileExists(t, a.Claim.DeathFile())
	for _, name := range filled {
		require.NoError(t, os.Remove(name))
	}
	require.ErrorIs(t, a.Claim.ClaimRestart(), claim.ErrForbidden)
	require.NoError(t, lock.Close())
	a.Claim.EnsureWatcher(t.Context())
	require.NoError(t, a.Claim.ClaimRestart(), "the next watcher may")
	require.ErrorIs(t, a.Claim.ClaimRestart(), fs.ErrExist)
}
