//go:build realpg

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// streamingPair returns a primary, and its standby b, which streams.
func streamingPair(t *testing.T) (primary, standby agenttest.RealInstance) {
	primary = agenttest.RealAgent(t,
		"wal_keep_size = '1GB'\nmax_prepared_transactions = 1\nwal_retrieve_retry_interval = '200ms'\n")
	primary.Down(t, pg.Fast)
	standby = primary.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	standby.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres application_name=b'\n")
	standby.UseRequest(agenttest.RecurringMonitor())
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	primary.SQL(t, "CREATE TABLE job (i int); CHECKPOINT")
	awaitReplayed(t, primary)
	return primary, standby
}

func awaitReplayed(t *testing.T, primary agenttest.RealInstance) {
	end := primary.SQL(t, "SELECT pg_current_wal_flush_lsn()")
	require.Eventually(t, func() bool {
		return primary.SQL(t, "SELECT replay_lsn >= '"+end+"' FROM pg_stat_replication") == "t"
	}, time.Minute, timing.ConnectInterval)
}

// closedPair is streamingPair with a standby that was restarted during a transaction with 100 subtransactions. That is
// prepared, so that it needs no session.
func closedPair(t *testing.T) (primary, standby agenttest.RealInstance) {
	primary, standby = streamingPair(t)
	primary.SQL(t, `BEGIN; DO $$BEGIN FOR i IN 1..100 LOOP BEGIN INSERT INTO job VALUES (i); EXCEPTION WHEN others THEN NULL; END; END LOOP; END$$;
		PREPARE TRANSACTION 'job'`)
	primary.SQL(t, "CHECKPOINT")
	awaitReplayed(t, primary)
	standby.SQL(t, "CHECKPOINT")
	standby.Down(t, pg.Immediate)
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	_, err := standby.DB.Connect(t.Context())
	require.True(t, query.IsStartingUp(err), "it is open: %v", err)
	return primary, standby
}

func monitorShows(t *testing.T, a agenttest.RealInstance) election.StatusCode {
	code, err := actionsOn(a.Parts).monitor(t.Context())
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	return election.StatusCodeOf(a.Cluster.(*agenttest.FakeCluster).Status["b"])
}

func TestRealClosedStandbyVotesForWhatItHasConfirmedAndIsPromoted(t *testing.T) {
	primary, standby := closedPair(t)
	require.Equal(t, election.StatusClosed, monitorShows(t, standby))
	first, err := standby.Ballots.OwnVote(t.Context(), "b")
	require.NoError(t, err)
	before := first.Vote

	primary.SQL(t, "CREATE TABLE confirmed AS SELECT generate_series(1, 1000)")
	awaitReplayed(t, primary)
	status, err := standby.Server.Status(t.Context())
	require.NoError(t, err)
	require.True(t, status.Streams())

	require.NoError(t, standby.Receiver.HaltForVote(t.Context()))
	require.True(t, standby.Halted(t))
	own, err := standby.Ballots.OwnVote(t.Context(), "b")
	require.NoError(t, err)
	vote := own.Vote
	require.False(t, vote.Replays)
	require.Greater(t, vote.Position.LSN, before.Position.LSN)
	require.Equal(t, "t",
		primary.SQL(t, "SELECT flush_lsn <= '"+vote.Position.LSN.String()+"' FROM pg_stat_replication"))

	primary.Down(t, pg.Immediate)
	standby.Receiver.Release()
	standby.UseRequest(ocf.ParseRequest([]string{"promote"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld"}, time.Now()))
	require.Eventually(t, func() bool {
		status, err := standby.Server.Status(t.Context())
		return err == nil && !status.Streams()
	}, time.Minute, timing.ConnectInterval)
	_, err = actionsOn(standby.Parts).promote(t.Context())
	require.NoError(t, err)
	require.Equal(t, "f|1000", standby.SQL(t, "SELECT pg_is_in_recovery(), count(*) FROM confirmed"))
}

func TestRealClosedStandbyLeavesAMissingSlotAndOpens(t *testing.T) {
	primary, standby := closedPair(t)
	standby.NeedsReload(t)
	standby.Conf.Slots = true
	require.NoError(t, standby.DB.ChangeSetting(t.Context(), "primary_slot_name", query.MemberSlot("b")))
	require.Eventually(t, func() bool {
		return primary.SQL(t, "SELECT count(*) FROM pg_stat_replication") == "0"
	}, time.Minute, timing.ConnectInterval)
	up, err := standby.Server.AskPrimary(t.Context())
	require.NoError(t, err)
	require.Equal(t, query.CauseSlotMissing, up.Cause)
	require.True(t, standby.Slots.LeaveSlot(t.Context(), up.Cause))

	primary.SQL(t, "COMMIT PREPARED 'job'")
	primary.SQL(t, "CHECKPOINT")
	require.Eventually(t, func() bool {
		return standby.DB.PostmasterStatus() == pg.StatusReady
	}, time.Minute, timing.ConnectInterval)
	require.Equal(t, "100", standby.SQL(t, "SELECT count(*) FROM job"))
}

func TestRealClosedStandbyWhoseReplayHangsIsNoLongerAnsweredFor(t *testing.T) {
	primary, standby := closedPair(t)
	standby.Since(t, 14, "a reload changes restore_command")
	longAgo := func(m *assembly.ActionState) { m.ReplayFileSince = time.Now().Add(-replay.StallTimeout) }
	standby.Remember(longAgo)
	require.Eventually(t, func() bool {
		return standby.Server.Replay.HasEnded(t.Context())
	}, time.Minute, timing.PollInterval, "it may wait for ever")

	require.NoError(t, standby.DB.ChangeSetting(t.Context(), "restore_command", "sleep 30"))
	primary.Down(t, pg.Immediate)
	require.Eventually(t, func() bool { return standby.DB.RestoreHangs(0) != "" }, time.Minute, timing.ConnectInterval)
	require.True(t, standby.Server.Replay.HasEnded(t.Context()))
	file, _ := standby.DB.Replaying()
	require.False(t, filepath.IsAbs(file), "it does not sync %s", file)
	standby.Remember(longAgo)
	_, err := standby.Server.Status(t.Context())
	require.True(t, query.IsStartingUp(err), "%v", err)
	standby.Down(t, pg.Immediate)
}

func TestRealInconsistentStandbyRunsAndVotesButIsNotPromoted(t *testing.T) {
	primary, _ := streamingPair(t)
	copied := agenttest.NewRealAgent(t)
	primary.Run(t, "pg_basebackup", "-D", copied.Conf.DataDir, "-c", "fast", "-X", "stream", "--no-sync")
	copied.Configure(t, "")
	copied.UseRequest(agenttest.RecurringMonitor())
	control, err := copied.DB.Control(t.Context())
	require.NoError(t, err)
	cutWALAfterCheckpoint(t, copied, control)

	require.NoError(t, copied.Server.StartStandby(t.Context()))
	require.Equal(t, election.StatusInconsistent, monitorShows(t, copied))
	own, err := copied.Ballots.OwnVote(t.Context(), "b")
	require.NoError(t, err)
	vote := own.Vote
	require.True(t, vote.Replays && vote.Inconsistent)
	require.Greater(t, vote.Position.LSN, control.Checkpoint)
	require.Less(t, vote.Position.LSN, control.Checkpoint+256, "it is the end of the WAL, not of the file")

	_, err = actionsOn(copied.Parts).promote(t.Context())
	require.ErrorContains(t, err, "ends before the data are consistent")
	require.True(t, copied.Server.PostmasterRuns())
}

// cutWALAfterCheckpoint zeroes the WAL of a base backup from within the record that ends the backup, which follows the
// checkpoint.
func cutWALAfterCheckpoint(t *testing.T, a agenttest.RealInstance, c datadir.ControlData) {
	const checkpointRecord = 136 // at most, in any version
	name := fmt.Sprintf("%08X%08X%08X", uint32(c.Timeline), 0, uint64(c.Checkpoint)/c.Segment)
	path := filepath.Join(a.Conf.DataDir, "pg_wal", name)
	require.NoError(t, os.Truncate(path, int64(uint64(c.Checkpoint)%c.Segment)+checkpointRecord))
	require.NoError(t, os.Truncate(path, int64(c.Segment)))
}
