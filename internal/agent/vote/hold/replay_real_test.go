//go:build realpg

package hold_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// A new primary appears while this node still replays WAL that has diverged from it. At the end of the replay its WAL
// receiver would connect, and acknowledge WAL that it does not have. So the server is shut down before.
func TestRealReplayOfADivergedWALIsEnded(t *testing.T) {
	require.Contains(t, statusAfterDivergedReplay(t, ""), "diverged")
	require.Empty(t, statusAfterDivergedReplay(t, "garbage"), "without the record it is left to the next start")
}

func statusAfterDivergedReplay(t *testing.T, record string) string {
	a := agenttest.RealAgent(t, "max_wal_size = '16GB'\ncheckpoint_timeout = '1h'\n")
	a.Promoted(t)
	a.SQL(t, "CHECKPOINT; CREATE TABLE t AS SELECT generate_series(1, 300000) AS i")
	a.Down(t, pg.Immediate)
	_, err := a.DB.Launch(t.Context())
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		w, found := a.Server.StartupProcess()
		return found && syscall.Kill(w.PID, syscall.SIGSTOP) == nil
	}, time.Minute, time.Millisecond)
	a.Remember(func(m *assembly.ActionState) { m.ReplayFile = "000000020000000000000001" })
	require.True(t, a.Server.Replay.InProgress(t.Context()), "the replay was over before it was stopped")

	follows := remote.Upstream{Timeline: 3, Compared: true}
	require.NoError(t, a.Receiver.Write(hold.Marker{}))
	a.Receiver.ResumeOnNewPrimary(t.Context(), hold.Marker{}, follows)
	require.True(t, a.Server.PostmasterRuns())

	diverged := remote.Upstream{
		Timeline: 3, Compared: true, Divergence: &remote.Divergence{Left: wal.Position{Timeline: 2, LSN: 1}, Bytes: 1},
	}
	a.Conf.SyncGuard, a.Cluster.(*agenttest.FakeCluster).Record = true, record
	a.Receiver.ResumeOnNewPrimary(t.Context(), hold.Marker{}, diverged)
	require.Eventually(t, func() bool { return !a.Server.PostmasterRuns() }, time.Minute, timing.PollInterval)
	return a.Cluster.(*agenttest.FakeCluster).Status["b"]
}
