//go:build realpg

package judge_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

// A monitor does not wait for a server that has died, even if it has removed postmaster.pid.
func TestRealMonitorWaitsForNoDeadServer(t *testing.T) {
	for how, waits := range map[pg.ShutdownMode]bool{pg.Fast: true, pg.Immediate: false, pg.Kill: false} {
		a := agenttest.RealAgent(t, "")
		a.Req.Request = agenttest.RecurringMonitor()
		a.Down(t, how)
		found, err := a.DB.Processes()
		require.NoError(t, err)
		require.Equal(t, waits, a.Decider.IsBeingRestarted(a.Decider.Examine(nil, found)), "%s", how)
	}
}

func TestRealMonitorWaitsForAServerThatItsListOfProcessesLacks(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Req.Request = agenttest.RecurringMonitor()
	require.True(t, a.Decider.IsBeingRestarted(a.Decider.Examine(nil, pg.Processes{})))
}
