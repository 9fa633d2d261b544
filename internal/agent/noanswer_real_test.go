//go:build realpg

package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// A monitor may come into the moment in which somebody restarts PostgreSQL.
func TestRealMonitorDuringARestartByHand(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Req.Request = agenttest.RecurringMonitor()
	a.Req.Deadline = time.Now().Add(time.Minute)
	a.Down(t, pg.Fast)
	monitored := make(chan ocf.ExitCode, 1)
	go func() {
		code, _ := actionsOn(a.Parts).monitor(t.Context())
		monitored <- code
	}()
	require.Eventually(t, func() bool {
		return a.Claim.State() == claim.TakenByAction
	}, time.Minute, time.Millisecond, "the monitor has found no server")
	a.Run(t, "pg_ctl", "start", "-w", "-D", a.Conf.DataDir, "-l", a.Conf.LogPath)
	require.Equal(t, ocf.Success, <-monitored)

	a.Down(t, pg.Fast)
	code, err := actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.NotRunning, code, "nobody has started it again")
}
