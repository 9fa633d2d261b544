//go:build realpg

package server_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// For a failover, the start returns as soon as the crash recovery has moved on to another file.
func TestRealStartSucceedsWhileTheReplayGoesOn(t *testing.T) {
	a := agenttest.RealAgent(t, "checkpoint_timeout = '1h'\nmax_wal_size = '16GB'\n")
	a.Promoted(t)
	a.SQL(t, "CHECKPOINT; CREATE TABLE written AS SELECT generate_series(1, 3000000)")
	a.Down(t, pg.Immediate)
	a.Req.Request = agenttest.RecurringMonitor()
	a.Req.Action = metadata.Start
	replaying, err := a.Server.StartAfterCrash(t.Context(), true)
	require.NoError(t, err)
	require.True(t, replaying)
	require.False(t, a.Server.Replay.HasEnded(t.Context()))
	now, err := a.DB.Recovery()
	require.NoError(t, err)
	require.NotZero(t, now.BytesRead, "which shows the progress within a file")
}

// The end-of-recovery checkpoint gets as much time as one WAL file.
func TestRealCheckpointAfterAReplayIsWaitedFor(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast) // no process has a WAL file open
	require.False(t, a.Server.Replay.Advances(t.Context(), 16<<20), "no replay was seen")
	a.Remember(func(m *assembly.ActionState) {
		m.ReplayFile, m.ReplayFileSince = "000000010000000000000007", time.Now().Add(-replay.StallTimeout/2)
	})
	require.True(t, a.Server.Replay.Advances(t.Context(), 16<<20))
	a.Remember(func(m *assembly.ActionState) { m.ReplayFileSince = time.Now().Add(-replay.StallTimeout) })
	require.False(t, a.Server.Replay.Advances(t.Context(), 16<<20))
	require.NoError(t, a.Server.NoteRestart())
	require.True(t, a.Server.Replay.Advances(t.Context(), 16<<20),
		"a replay in place may be over before a monitor sees it")
}

// A crashed server syncs every file before it replays anything. With very many files that takes minutes.
func TestRealSyncingAllFilesIsProgress(t *testing.T) {
	a := agenttest.RealAgent(t, "fsync = on\n")
	many := filepath.Join(a.Conf.DataDir, "many")
	require.NoError(t, runner.AsUser(a.Conf.User, func() error {
		err := os.Mkdir(many, 0o700)
		for n := 0; n < 5000 && err == nil; n++ {
			err = os.WriteFile(filepath.Join(many, strconv.Itoa(n)), nil, 0o600)
		}
		return err
	}))
	require.Eventually(t, func() bool { // on a busy machine one start may be over unseen
		a.Down(t, pg.Immediate)
		server, err := a.DB.Launch(t.Context())
		require.NoError(t, err)
		for ended := false; !ended && a.DB.PostmasterStatus() != pg.StatusReady; ended, _ = server.Exited() {
			if a.Server.Replay.Advances(t.Context(), 16<<20) && strings.HasPrefix(a.Remembered().ReplayFile, many) {
				return true
			}
		}
		return false
	}, 2*time.Minute, timing.PollInterval)
	require.Contains(t, a.Server.Replay.Describe(t.Context(), 16<<20), "when all files are written to the disk")
}
