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
	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// Without hot_standby, a restore_command that takes a second for each file makes a replay that outlasts the start.
func TestRealStartSucceedsWhileTheReplayGoesOn(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_keep_size = '1GB'\ncheckpoint_timeout = '1h'\nmax_wal_size = '16GB'\n")
	a.Down(t, pg.Fast)
	standby := a.Copied(t)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	for range 20 {
		a.SQL(t, "CREATE TABLE written (); DROP TABLE written; SELECT pg_switch_wal()")
	}
	standby.Configure(t, "hot_standby = off\nrestore_command = 'cp "+a.Conf.DataDir+"/pg_wal/%f %p && sleep 1'\n")
	standby.Req.Request = agenttest.RecurringMonitor()
	standby.Req.Action = metadata.Start
	replaying, err := standby.Server.StartAfterCrash(t.Context(), false)
	require.NoError(t, err)
	require.True(t, replaying)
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
	require.True(t, a.Server.Replay.Advances(t.Context(), 16<<20), "a replay in place may be over before a monitor sees it")
}

// A crashed server syncs every file before it replays anything. With very many files that takes minutes.
func TestRealSyncingAllFilesIsProgress(t *testing.T) {
	a := agenttest.RealAgent(t, "fsync = on\n")
	many := filepath.Join(a.Conf.DataDir, "many")
	require.NoError(t, command.AsUser(a.Conf.User, func() error {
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
