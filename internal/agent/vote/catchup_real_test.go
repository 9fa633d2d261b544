//go:build realpg

package vote_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

const settings = "fsync = off\nwal_keep_size = '1GB'\nautovacuum = off\n"

// pair returns a stopped primary with the table t, and a stopped copy of it.
func pair(t *testing.T) (source, behind agenttest.RealInstance) {
	source = agenttest.NewRealAgent(t)
	source.Run(t, "initdb", "-D", source.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale", "--wal-segsize=1")
	source.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\n"+settings)
	start(t, source)
	source.Promoted(t)
	source.SQL(t, "CREATE TABLE t (x int)")
	source.Down(t, pg.Fast)
	return source, source.Copied(t)
}

func start(t *testing.T, a agenttest.RealInstance) {
	require.NoError(t, a.Server.StartStandby(t.Context()))
}

// write commits rows that fill several segments: on the same timeline, unless the instance is a standby.
func write(t *testing.T, a agenttest.RealInstance) {
	a.Run(t, "pg_ctl", "-D", a.Conf.DataDir, "-l", a.Conf.LogPath, "-w", "start")
	if a.SQL(t, "SELECT pg_is_in_recovery()") == "t" {
		a.Promoted(t)
	}
	a.SQL(t, "INSERT INTO t SELECT generate_series(1, 50000)")
	a.Down(t, pg.Fast)
}

func position(t *testing.T, a agenttest.RealInstance) datadir.WALPosition {
	s, err := a.DB.WALPosition(t.Context())
	require.NoError(t, err)
	return s
}

// startHalted starts a standby, and stops it as a vote does.
func startHalted(t *testing.T, a agenttest.RealInstance) {
	start(t, a)
	require.Eventually(t, func() bool { return position(t, a).Complete }, time.Minute, timing.PollInterval)
	_, err := a.DB.HaltReceiver(t.Context())
	require.NoError(t, err)
}

func fetch(to, from agenttest.RealInstance, until wal.Position) func(context.Context) error {
	return func(ctx context.Context) error {
		c, err := to.DB.ReadConninfo(ctx, "host="+from.Conf.Host+" port=5432 user=postgres")
		if err != nil {
			return err
		}
		return to.DB.FetchWAL(ctx, c, until)
	}
}

// catchesUp runs the catch-up, and promotes the standby.
func catchesUp(t *testing.T, behind, source agenttest.RealInstance, rows string) {
	behind.Req.Action = metadata.Notify
	until := position(t, source).End
	require.NoError(t, behind.CatchUp.Run(t.Context(), vote.CatchUpJob{
		Fetch: fetch(behind, source, until), MayRestart: true,
	}))
	after := position(t, behind)
	assert.Equal(t, until, after.End)
	assert.False(t, after.Unreplayed)
	behind.Receiver.Release()
	behind.Promoted(t)
	assert.Equal(t, rows, behind.SQL(t, "SELECT count(*) FROM t"))
}

func TestAcrossTimelines(t *testing.T) {
	source, behind := pair(t)
	write(t, source)
	require.NoError(t, source.DB.SetStandby(t.Context()))
	write(t, source)
	startHalted(t, source)
	startHalted(t, behind)
	catchesUp(t, behind, source, "100000")
}

// Without hot_standby a standby is closed, like one that lacks a snapshot.
func TestAClosedStandbyIsRestartedToReplayWhatItHasFetched(t *testing.T) {
	source, behind := pair(t)
	write(t, source)
	startHalted(t, source)
	behind.Configure(t, "hot_standby = off\nwal_retrieve_retry_interval = '1h'\n")
	start(t, behind)
	before, _ := behind.Server.StartupProcess()

	until := position(t, source).End
	require.NoError(t, behind.CatchUp.Run(t.Context(), vote.CatchUpJob{Fetch: fetch(behind, source, until)}))
	after, err := behind.Server.WALPosition(t.Context())
	require.NoError(t, err)
	assert.Equal(t, until, after.End)
	assert.False(t, after.Unreplayed)
	restarted, _ := behind.Server.StartupProcess()
	assert.NotEqual(t, before.PID, restarted.PID)
	behind.Receiver.Release()
	behind.Promoted(t)
	assert.Equal(t, "50000", behind.SQL(t, "SELECT count(*) FROM t"))
}

func TestFromADelayedStandbyThatWasRestarted(t *testing.T) {
	source, behind := pair(t)
	delayed := source.Copied(t)
	write(t, source)
	copyWAL(t, source, delayed)
	delayed.Configure(t, "recovery_min_apply_delay = '1h'\n")
	start(t, delayed)
	require.Less(t, position(t, delayed).Replayed.LSN, position(t, delayed).End.LSN)
	startHalted(t, behind)
	catchesUp(t, behind, delayed, "50000")
	assert.Equal(t, "0", delayed.SQL(t, "SELECT count(*) FROM t"))
}

func copyWAL(t *testing.T, from, to agenttest.RealInstance) {
	files, err := filepath.Glob(filepath.Join(from.Conf.DataDir, "pg_wal", "0*"))
	require.NoError(t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		path := filepath.Join(to.Conf.DataDir, "pg_wal", filepath.Base(file))
		require.NoError(t, os.WriteFile(path, data, 0o600))
		require.NoError(t, os.Chown(path, int(to.Conf.User.UID), int(to.Conf.User.GID)))
	}
}

// A standby's vote may end within a record. The candidate must reach that very position, or it never wins.
func TestUpToTheMiddleOfARecord(t *testing.T) {
	source, behind := pair(t)
	source.Run(t, "pg_ctl", "-D", source.Conf.DataDir, "-l", source.Conf.LogPath, "-w", "start")
	source.SQL(t, "SELECT pg_logical_emit_message(true, 'long', repeat('x', 100000))")
	until := position(t, source).End
	until.LSN = until.LSN/8192*8192 - 3*8192
	startHalted(t, behind)

	require.NoError(t, fetch(behind, source, until)(t.Context()))
	assert.Equal(t, until, position(t, behind).End)
	onDisk, err := behind.DB.WALPositionOnDisk(t.Context())
	require.NoError(t, err)
	assert.True(t, onDisk.Unreplayed, "a vote by the files must not pass for replayed")
}

// The restart forgets the beginning of the record, which is then fetched again, and needs no replay.
func TestAClosedStandbyReachesTheMiddleOfARecord(t *testing.T) {
	source, behind := pair(t)
	source.Run(t, "pg_ctl", "-D", source.Conf.DataDir, "-l", source.Conf.LogPath, "-w", "start")
	source.SQL(t, "INSERT INTO t VALUES (1)")
	source.SQL(t, "SELECT pg_logical_emit_message(true, 'long', repeat('x', 100000))")
	until := position(t, source).End
	until.LSN = until.LSN/8192*8192 - 3*8192
	behind.Configure(t, "hot_standby = off\nwal_retrieve_retry_interval = '1h'\n")
	start(t, behind)

	require.NoError(t, behind.CatchUp.Run(t.Context(), vote.CatchUpJob{Fetch: fetch(behind, source, until)}))
	after, err := behind.Server.WALPosition(t.Context())
	require.NoError(t, err)
	assert.Equal(t, until, after.End)
	assert.Less(t, after.Replayed.LSN, until.LSN)
	assert.False(t, after.Unreplayed)
	behind.Receiver.Release()
	behind.Promoted(t)
	assert.Equal(t, "1", behind.SQL(t, "SELECT count(*) FROM t"))
}

// The archive has the last segment as it was earlier, and PostgreSQL prefers it to pg_wal's.
func TestRestoreCommandDeliversAPartialSegment(t *testing.T) {
	source, behind := pair(t)
	archive := source.Copied(t)
	behind.Configure(t, "restore_command = 'cp "+archive.Conf.DataDir+"/pg_wal/%f %p'\n")
	write(t, source)
	startHalted(t, source)
	startHalted(t, behind)
	catchesUp(t, behind, source, "50000")
}

func TestOtherWALOfTheSameTimelineIsRefused(t *testing.T) {
	source, other := pair(t)
	write(t, source)
	other.Run(t, "pg_ctl", "-D", other.Conf.DataDir, "-l", other.Conf.LogPath, "-w", "start")
	other.SQL(t, "INSERT INTO t VALUES (-1)")
	other.Down(t, pg.Fast)
	startHalted(t, source)
	startHalted(t, other)
	before := position(t, other).End

	require.ErrorContains(t, fetch(other, source, position(t, source).End)(t.Context()), "found other WAL")
	assert.Equal(t, before, position(t, other).End)
}

// A restart would end the reader, too, but would replay all WAL since the last restartpoint.
func TestAReaderDoesNotHoldUpACatchUp(t *testing.T) {
	source, behind := pair(t)
	source.Run(t, "pg_ctl", "-D", source.Conf.DataDir, "-l", source.Conf.LogPath, "-w", "start")
	source.SQL(t, "TRUNCATE t")
	source.Down(t, pg.Fast)
	write(t, source)
	startHalted(t, source)
	behind.Configure(t, "max_standby_streaming_delay = -1\nmax_standby_archive_delay = -1\n")
	startHalted(t, behind)
	behind.Session(t, agenttest.LockConflict.Read)
	idle := behind.Session(t, "SELECT 1")
	catchesUp(t, behind, source, "50000")
	assert.True(t, idle())
}
