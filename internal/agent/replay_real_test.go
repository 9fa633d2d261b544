//go:build realpg

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// recoveryOfB is what Pacemaker tells a start in a recovery of the primary b in place.
func recoveryOfB() ocf.Notification {
	b := []string{"b"}
	return ocf.Notification{Active: []string{"b", "c"}, Promoted: b, Unpromoted: []string{"c"}, Demote: b, Stop: b, Start: b, Promote: b}
}

func TestRealCrashedPrimaryHandsOverByWhatThereIsToReplay(t *testing.T) {
	a := realInstance{realAgent(t, "max_wal_size = '16GB'\ncheckpoint_timeout = '1h'\nwal_keep_size = '1GB'\n")}
	a.promoted(t)
	a.sql(t, "CHECKPOINT; CREATE TABLE t(i int)")
	a.req.Notify = recoveryOfB()
	kill := func(files int) pg.ControlData {
		a.sql(t, strings.Repeat("SELECT pg_logical_emit_message(false, 'filler', repeat('x', 1 << 20)) FROM generate_series(1, 16);", files))
		end := a.sql(t, "INSERT INTO t VALUES (1); SELECT pg_current_wal_flush_lsn()")
		a.down(t, pg.Immediate)
		control, err := a.db.Control(t.Context())
		require.NoError(t, err)
		exact, err := a.server.WalEnd(t.Context(), false)
		require.NoError(t, err)
		flushed, err := wal.ParseLSN(end)
		require.NoError(t, err)
		require.GreaterOrEqual(t, exact.LSN, flushed)
		roughly, _, err := a.db.Backlog(t.Context(), control)
		require.NoError(t, err)
		require.Equal(t, exact.Timeline, roughly.Timeline)
		require.Greater(t, roughly.LSN, exact.LSN)
		require.Less(t, uint64(roughly.LSN-exact.LSN), control.Segment)
		return control
	}
	decisions := func(control pg.ControlData) (found []bool) {
		for _, value := range []string{metadata.AfterCrashAuto, metadata.AfterCrashRecover, metadata.AfterCrashFailover} {
			a.conf.AfterCrash = value
			found = append(found, a.crashes.HandsOver(t.Context(), control))
		}
		return found
	}
	ways := func(m actionState) (found []crash.Way) {
		control, crashed := a.crashes.CrashedPrimary(t.Context())
		require.True(t, crashed)
		for _, value := range []string{metadata.AfterCrashAuto, metadata.AfterCrashRecover, metadata.AfterCrashFailover} {
			a.conf.AfterCrash, a.conf.SyncGuard = value, true
			found = append(found, a.crashes.WayByReplay(t.Context(), control, m.forWatcher(), promotedOn("b")))
		}
		return found
	}
	again := func() {
		_, err := a.db.Launch(t.Context())
		require.NoError(t, err)
		require.Eventually(t, func() bool { _, err := a.server.Status(t.Context()); return err == nil }, time.Minute, timing.PollInterval)
	}
	a.crm.(*fakeCluster).private = withoutPAF()
	unproved := actionState{scoreState: followedByTwo().scoreState}
	a.sql(t, strings.Repeat("INSERT INTO t VALUES (1); SELECT pg_switch_wal();", 6)) // as archive_timeout leaves them
	control := kill(crash.WorthAHandover>>24 - 3)
	_, left, err := a.db.Backlog(t.Context(), control)
	require.NoError(t, err)
	require.InDelta(t, (crash.WorthAHandover>>24-3)<<24, left, 1<<20, "files that are all but empty count for next to nothing")
	require.Equal(t, []crash.Way{crash.InPlace, crash.InPlace, crash.ByStandby}, ways(followedByTwo()))
	again()
	require.Equal(t, []bool{false, false, true}, decisions(kill(crash.WorthAFailover>>24-3)))
	require.Equal(t, []crash.Way{crash.ByStandby, crash.InPlace, crash.ByStandby}, ways(followedByTwo()))
	require.Equal(t, []crash.Way{crash.InPlace, crash.InPlace, crash.ByPacemaker}, ways(unproved), "Pacemaker would only start it again")
	again()
	control = kill(crash.WorthAFailover>>24 + 3)
	require.Equal(t, []bool{true, false, true}, decisions(control))
	require.Equal(t, []crash.Way{crash.ByPacemaker, crash.InPlace, crash.ByPacemaker}, ways(unproved))
	alone := actionState{scoreState: score.State{Scores: map[string]int{"b": election.ScorePrimary, "c": election.ScoreNotConnected}}}
	require.Equal(t, []crash.Way{crash.InPlace, crash.InPlace, crash.ByPacemaker}, ways(alone), "no standby could take over")

	// The same log, replayed by a primary that PostgreSQL itself has started again.
	first := fmt.Sprintf("%08X%s", uint32(control.Timeline), wal.SegmentSuffix(control.Redo, control.Segment))
	cluster := a.crm.(*fakeCluster)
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
		a.remember(func(m *actionState) { *m = actionState{serverState: server.State{Replays: first}} })
		a.disk = &fakeDisk{}
		a.wire()
		a.conf.AfterCrash, a.conf.SyncGuard = c.afterCrash, true
		cluster.property = "serial=2 timeline=2 node=b from=1@0/1000 sync=" + c.sync
		cluster.scores = map[string]int{"b": election.ScorePrimary, "c": c.ready}
		_, long := a.crashes.LongReplay(t.Context(), control.Segment)
		require.Equal(t, c.long, long, name)
	}

	a.req.Notify.Unpromoted, a.req.Notify.Active = nil, []string{"b"}
	require.Equal(t, []bool{false, false, false}, decisions(control), "nobody else runs")
}

// A new primary appears while this node still replays a log that has left the primary's. At the end of the replay its WAL receiver
// would connect, and confirm what it does not hold: the server is ended before.
func TestRealReplayOfADivergedLogIsEnded(t *testing.T) {
	require.Contains(t, statusAfterDivergedReplay(t, ""), "diverged")
	require.Empty(t, statusAfterDivergedReplay(t, "garbage"), "without the record it is left to the next start")
}

func statusAfterDivergedReplay(t *testing.T, record string) string {
	a := realInstance{realAgent(t, "max_wal_size = '16GB'\ncheckpoint_timeout = '1h'\n")}
	a.promoted(t)
	a.sql(t, "CHECKPOINT; CREATE TABLE t AS SELECT generate_series(1, 300000) AS i")
	a.down(t, pg.Immediate)
	_, err := a.db.Launch(t.Context())
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		w, found := a.server.StartupProcess()
		return found && syscall.Kill(w.PID, syscall.SIGSTOP) == nil
	}, time.Minute, time.Millisecond)
	a.remember(func(m *actionState) { m.Replays = "000000020000000000000001" })
	require.True(t, a.server.StillReplays(), "the replay was over before it was stopped")

	follows := pg.Upstream{Timeline: 3, Compared: true}
	require.NoError(t, a.receiver.Note(hold.HaltedReceiver{}))
	a.receiver.ResumeOnNewPrimary(t.Context(), hold.HaltedReceiver{}, follows)
	require.True(t, a.server.PostmasterRuns())

	diverged := pg.Upstream{Timeline: 3, Compared: true, Divergence: &pg.Divergence{Left: wal.Position{Timeline: 2, LSN: 1}, Bytes: 1}}
	a.conf.SyncGuard, a.crm.(*fakeCluster).property = true, record
	a.receiver.ResumeOnNewPrimary(t.Context(), hold.HaltedReceiver{}, diverged)
	require.Eventually(t, func() bool { return !a.server.PostmasterRuns() }, time.Minute, timing.PollInterval)
	return a.crm.(*fakeCluster).status["b"]
}

// A server without hot_standby stands for one whose replay is longer than any start: it never lets anybody in.
func TestRealStartSucceedsWhileTheReplayGoesOn(t *testing.T) {
	primary := realInstance{realAgent(t, "wal_keep_size = '1GB'\n")}
	primary.down(t, pg.Fast)
	a := primary.copied(t)
	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)
	a.configure(t, "hot_standby = off\nprimary_conninfo = 'host="+primary.conf.Host+" port=5432 user=postgres'\n")
	a.req.Request = recurringMonitor()
	a.req.Action = metadata.Start
	started := make(chan error, 1)
	go func() { started <- a.server.StartStandby(t.Context()) }()
	require.Eventually(t, func() bool {
		primary.sql(t, "CREATE TABLE written (); DROP TABLE written; SELECT pg_switch_wal()")
		return len(started) > 0
	}, time.Minute, 3*time.Second)
	require.NoError(t, <-started)
	require.True(t, a.server.Replays)
}

// The checkpoint at the end of a replay has as long as one file of the log.
func TestRealCheckpointAfterAReplayIsWaitedFor(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.down(t, pg.Fast) // no process has a file of the log open
	require.False(t, a.server.ReplayAdvances(t.Context(), 16<<20), "no replay was seen")
	a.remember(func(m *actionState) {
		m.Replays, m.ReplayFileSince = "000000010000000000000007", time.Now().Add(-server.ReplayStands/2)
	})
	require.True(t, a.server.ReplayAdvances(t.Context(), 16<<20))
	a.remember(func(m *actionState) { m.ReplayFileSince = time.Now().Add(-server.ReplayStands) })
	require.False(t, a.server.ReplayAdvances(t.Context(), 16<<20))
	require.NoError(t, a.server.NoteRestart())
	require.True(t, a.server.ReplayAdvances(t.Context(), 16<<20), "a replay in place may be over before a monitor sees it")
}

// Before it replays anything, a crashed server has each file written to the disk: minutes, where there are very many.
func TestRealWritingAllFilesIsProgress(t *testing.T) {
	a := realInstance{realAgent(t, "fsync = on\n")}
	many := filepath.Join(a.conf.DataDir, "many")
	require.NoError(t, command.AsUser(a.conf.User, func() error {
		err := os.Mkdir(many, 0o700)
		for n := 0; n < 5000 && err == nil; n++ {
			err = os.WriteFile(filepath.Join(many, strconv.Itoa(n)), nil, 0o600)
		}
		return err
	}))
	require.Eventually(t, func() bool { // on a busy machine one start may be over unseen
		a.down(t, pg.Immediate)
		server, err := a.db.Launch(t.Context())
		require.NoError(t, err)
		for ended := false; !ended && a.db.PostmasterStatus() != pg.StatusReady; ended, _ = server.Exited() {
			if a.server.ReplayAdvances(t.Context(), 16<<20) && strings.HasPrefix(a.remembered().Replays, many) {
				return true
			}
		}
		return false
	}, 2*time.Minute, timing.PollInterval)
	require.Contains(t, a.server.ReplayText(t.Context(), 16<<20), "when all files are written to the disk")
}
