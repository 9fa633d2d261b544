package claim_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
)

func TestAnOutdatedWatcherIsRecognizedByItsAge(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	program := a.Dir.Path(".program")
	a.Host = system.LocalHost(program, nil)
	a.Wire()
	require.NoError(t, os.WriteFile(program, nil, 0o600))
	require.NoError(t, os.WriteFile(a.Claim.LockFile(), nil, 0o600))
	require.False(t, a.Host.InstalledSince(a.Claim.LockFile()))
	require.Eventually(t, func() bool { // file timestamps are coarse
		return os.Chmod(program, 0o700) == nil && a.Host.InstalledSince(a.Claim.LockFile())
	}, time.Minute, timing.PollInterval)
}
