//go:build realpg

package crash_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// recoveryOfB returns the notification variables of a start with which Pacemaker recovers the primary b on the same
// node.
func recoveryOfB() ocf.Notification {
	b := []string{"b"}
	return ocf.Notification{
		Active: []string{"b", "c"}, Promoted: b, Unpromoted: []string{"c"}, Demote: b, Stop: b, Start: b, Promote: b,
	}
}

func TestRealCrashedPrimaryIsKeptDownByWhatThereIsToReplay(t *testing.T) {
	a := agenttest.RealAgent(t, "max_wal_size = '16GB'\ncheckpoint_timeout = '1h'\nwal_keep_size = '1GB'\n")
	a.Promoted(t)
	a.SQL(t, "CHECKPOINT; CREATE TABLE t(i int)")
	a.Req.Notify = recoveryOfB()
	kill := func(files int) datadir.ControlData {
		a.SQL(t,
			strings.Repeat(
				"SELECT pg_logical_emit_message(false, 'filler', repeat('x', 1 << 20)) FROM generate_series(1, 16);",
				files))
		end := a.SQL(t, "INSERT INTO t VALUES (1); SELECT pg_current_wal_flush_lsn()")
		a.Down(t, pg.Immediate)
		control, err := a.DB.Control(t.Context())
		require.NoError(t, err)
		exact, err := a.Server.Replay.WALEnd(t.Context(), false)
		require.NoError(t, err)
		flushed, err := wal.ParseLSN(end)
		require.NoError(t, err)
		require.GreaterOrEqual(t, exact.LSN, flushed)
		roughly, _, err := a.DB.Backlog(t.Context(), control)
		require.NoError(t, err)
		require.Equal(t, exact.Timeline, roughly.Timeline)
		require.Greater(t, roughly.LSN, exact.LSN)
		require.Less(t, uint64(roughly.LSN-exact.LSN), control.Segment)
		return control
	}
	decisions := func(control datadir.ControlData) (found []bool) {
		for _, value := range []string{
			metadata.AfterCrashAuto, metadata.AfterCrashRecover, metadata.AfterCrashFailover,
		} {
			a.Conf.AfterCrash = value
			found = append(found, a.Crashes.ShouldFailOver(t.Context(), control))
		}
		return found
	}
	recoveries := func(m assembly.ActionState) (found []crash.Recovery) {
		control, crashed := a.Crashes.CrashedPrimary(t.Context())
		require.True(t, crashed)
		for _, value := range []string{
			metadata.AfterCrashAuto, metadata.AfterCrashRecover, metadata.AfterCrashFailover,
		} {
			a.Conf.AfterCrash, a.Conf.SyncGuard = value, true
			found = append(found,
				a.Crashes.ChooseIfProved(t.Context(), control, lastMonitor(m), agenttest.PromotedOn("b")))
		}
		return found
	}
	again := func() {
		_, err := a.DB.Launch(t.Context())
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			_, err := a.Server.Status(t.Context())
			return err == nil
		}, time.Minute, timing.PollInterval)
	}
	a.Cluster.(*agenttest.FakeCluster).Attributes = agenttest.WithoutPAF()
	unproved := assembly.ActionState{ScoreState: agenttest.FollowedByTwo().ScoreState}
	a.SQL(t, strings.Repeat("INSERT INTO t VALUES (1); SELECT pg_switch_wal();", 6)) // as archive_timeout leaves them
	control := kill(crash.KeepDownBacklog>>24 - 3)
	_, left, err := a.DB.Backlog(t.Context(), control)
	require.NoError(t, err)
	require.InDelta(t, (crash.KeepDownBacklog>>24-3)<<24, left, 1<<20, "nearly empty segments count for almost nothing")
	require.Equal(t, []crash.Recovery{crash.RestartInPlace, crash.RestartInPlace, crash.KeepDown},
		recoveries(agenttest.FollowedByTwo()))
	again()
	require.Equal(t, []bool{false, false, true}, decisions(kill(crash.FailoverBacklog>>24-3)))
	require.Equal(t, []crash.Recovery{crash.KeepDown, crash.RestartInPlace, crash.KeepDown},
		recoveries(agenttest.FollowedByTwo()))
	require.Equal(t, []crash.Recovery{crash.RestartInPlace, crash.RestartInPlace, crash.FailOver}, recoveries(unproved),
		"Pacemaker would only start it again")
	again()
	control = kill(crash.FailoverBacklog>>24 + 3)
	require.Equal(t, []bool{true, false, true}, decisions(control))
	require.Equal(t, []crash.Recovery{crash.FailOver, crash.RestartInPlace, crash.FailOver}, recoveries(unproved))
	alone := assembly.ActionState{
		Scores: map[string]int{"b": election.ScorePrimary, "c": election.ScoreNotConnected},
	}
	require.Equal(t, []crash.Recovery{crash.RestartInPlace, crash.RestartInPlace, crash.FailOver}, recoveries(alone),
		"no standby could take over")

	// The same WAL, replayed after a backend's crash.
	first := fmt.Sprintf("%08X%s", uint32(control.Timeline), wal.SegmentSuffix(control.Redo, control.Segment))
	cluster := a.Cluster.(*agenttest.FakeCluster)
	for name, c := range map[string]struct {
		sync, afterCrash string
		ready            int
		long             bool
	}{
		"proved":       {"b:1:c", metadata.AfterCrashAuto, election.ScoreBest, true},
		"in place":     {"b:1:c", metadata.AfterCrashRecover, election.ScoreBest, false},
		"nobody ready": {"b:1:c", metadata.AfterCrashAuto, election.ScoreNotReady, false},
		"unproved":     {"b:1:a,c", metadata.AfterCrashAuto, election.ScoreBest, false},
		"asynchronous": {"b:0", metadata.AfterCrashAuto, election.ScoreBest, false},
	} {
		a.Remember(func(m *assembly.ActionState) {
			*m = assembly.ActionState{ReplayFile: first}
		})
		a.Disk = &agenttest.FakeDisk{}
		a.Wire()
		a.Conf.AfterCrash, a.Conf.SyncGuard = c.afterCrash, true
		cluster.Record = "serial=2 timeline=2 node=b from=1@0/1000 sync=" + c.sync
		cluster.ScoreOf = map[string]int{"b": election.ScorePrimary, "c": c.ready}
		_, long := a.Crashes.IsReplayTooLong(t.Context(), control.Segment)
		require.Equal(t, c.long, long, name)
	}

	a.Req.Notify.Unpromoted, a.Req.Notify.Active = nil, []string{"b"}
	require.Equal(t, []bool{false, false, false}, decisions(control), "nobody else runs")
}
