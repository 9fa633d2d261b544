//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

// A promotion is held where standby.signal is gone and the role is still the old one. Let go after the demotion, it must
// not come to its end.
func TestRealDemotionOfAHalfPromoted(t *testing.T) {
	a := agenttest.RealAgent(t, "recovery_end_command = 'while test -e hold; do sleep 0.01; done'\n") // in the data directory
	hold := filepath.Join(a.Conf.DataDir, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o600))
	require.NoError(t, a.DB.Promote(t.Context()))
	require.Eventually(t, func() bool {
		there, err := a.DB.StandbySignal()
		return err == nil && !there
	}, time.Minute, timing.PollInterval)
	_, err := actionsOn(a.Parts).startRunning(t.Context())
	require.ErrorContains(t, err, "is being promoted")

	code, err := actionsOn(a.Parts).demote(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	require.NoError(t, os.Remove(hold))
	there, err := a.DB.StandbySignal()
	require.NoError(t, err)
	require.True(t, there)
	promoting, err := a.DB.Promoting(t.Context())
	require.NoError(t, err)
	require.False(t, promoting)
	require.Never(t, func() bool {
		status, err := a.Server.AwaitStatus(t.Context())
		return err == nil && !status.InRecovery
	}, time.Second, 100*time.Millisecond)
}
