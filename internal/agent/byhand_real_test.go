//go:build realpg

package agent

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// A monitor may come into the moment in which somebody restarts PostgreSQL.
func TestRealMonitorDuringARestartByHand(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.req.Request = recurringMonitor()
	a.req.Deadline = time.Now().Add(time.Minute)
	a.down(t, pg.Fast)
	monitored := make(chan ocf.ExitCode, 1)
	go func() {
		code, _ := a.monitor(t.Context())
		monitored <- code
	}()
	require.Eventually(t, func() bool {
		_, err := os.Lstat(a.claim.DeathFile())
		return err == nil
	}, time.Minute, time.Millisecond, "the monitor has found no server")
	a.run(t, "pg_ctl", "start", "-w", "-D", a.conf.DataDir, "-l", a.conf.LogPath)
	require.Equal(t, ocf.Success, <-monitored)

	a.down(t, pg.Fast)
	code, err := a.monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.NotRunning, code, "nobody has started it again")
}

// A server that has died is not waited for, also if it had the time to remove its file.
func TestRealMonitorWaitsForNoDeadServer(t *testing.T) {
	for how, waits := range map[pg.ShutdownMode]bool{pg.Fast: true, pg.Immediate: false, pg.Kill: false} {
		a := realInstance{realAgent(t, "")}
		a.req.Request = recurringMonitor()
		a.down(t, how)
		found, err := a.db.Processes()
		require.NoError(t, err)
		require.Equal(t, waits, a.judge.IsBeingRestarted(a.judge.Examine(nil, found)), "%s", how)
	}
}
