//go:build realpg

package crash_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/wal"
)

// primaryWithStandby returns the primary b and a standby that streams from it. The standby's node name is its socket
// directory.
func primaryWithStandby(t *testing.T, settings string) (primary, standby agenttest.RealInstance) {
	settings += "autovacuum = off\nwal_retrieve_retry_interval = '100ms'\n"
	primary = agenttest.RealAgent(t, "primary_conninfo = 'host=/nowhere port=5432 user=postgres'\n"+settings)
	primary.Down(t, pg.Fast)
	standby = primary.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)
	standby.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+" port=5432 user=postgres'\n")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	primary.Cluster.(*agenttest.FakeCluster).ClusterState = crm.State{Quorum: true, Instances: []crm.Instance{
		{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true},
		{Resource: "pgsqld", Node: standby.Conf.Host, Role: crm.RoleUnpromoted, Managed: true},
	}}
	primary.SQL(t, "create table t(n int)")
	awaitFlushed(primary, t)
	return primary, standby
}

func awaitFlushed(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		return a.SQL(t, "select flush_lsn = pg_current_wal_flush_lsn() from pg_stat_replication") == "t"
	}, time.Minute, timing.PollInterval)
}

// writeRows commits some pages of WAL, and returns a function that damages the first of them.
func writeRows(a agenttest.RealInstance, t *testing.T) (damage func()) {
	t.Helper()
	name, offset, _ := strings.Cut(a.SQL(t, "select * from pg_walfile_name_offset(pg_current_wal_insert_lsn())"), "|")
	at, err := strconv.ParseInt(offset, 10, 64)
	require.NoError(t, err)
	a.SQL(t, "insert into t select generate_series(1, 1000)")
	awaitFlushed(a, t)
	return func() {
		f, err := os.OpenFile(filepath.Join(a.Conf.DataDir, "pg_wal", name), os.O_WRONLY, 0)
		require.NoError(t, err)
		defer f.Close()
		_, err = f.WriteAt([]byte("not what was written"), at+100)
		require.NoError(t, err)
	}
}

// prove runs the watcher's proof on a primary that is down.
func prove(a agenttest.RealInstance, t *testing.T, standby agenttest.RealInstance) error {
	t.Helper()
	control, err := a.DB.Control(t.Context())
	require.NoError(t, err)
	return crash.ProveRestart(t.Context(), a.DB, control, crash.RestartProofOf("b"), []string{standby.Conf.Host})
}

// askFlushed asks as the proof does, but awaits the error of a query that runs out of time. The proof gives that 10 ms.
func askFlushed(a agenttest.RealInstance, t *testing.T, standby agenttest.RealInstance) error {
	t.Helper()
	control, err := a.DB.Control(t.Context())
	require.NoError(t, err)
	conninfo, err := a.DB.ConfiguredConninfo(t.Context())
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, err = a.DB.FlushedAt(ctx, conninfo.At(standby.Conf.Host), control.SystemIdentifier)
	return err
}

// killAndHandle kills the postmaster, and reports whether the watcher has restarted it.
func killAndHandle(a agenttest.RealInstance, t *testing.T) bool {
	t.Helper()
	postmaster, err := a.DB.Watch()
	require.NoError(t, err)
	defer postmaster.Close()
	a.Down(t, pg.Kill)
	restarted, err := a.Crashes.HandleDeath(t.Context(), postmaster)
	require.NoError(t, err)
	require.Equal(t, restarted, a.Server.PostmasterRuns())
	return restarted
}

func TestRealNoRestartInPlaceOnDamagedWAL(t *testing.T) {
	primary, _ := primaryWithStandby(t, "")
	writeRows(primary, t)
	require.True(t, killAndHandle(primary, t), "its WAL is intact")
	require.NoError(t, os.Remove(primary.Server.RestartedFile()))
	writeRows(primary, t)()
	require.False(t, killAndHandle(primary, t))
	require.Equal(t, []string{"b pgsqld"}, primary.Cluster.(*agenttest.FakeCluster).Failed)
}

// Crash recovery begins at the REDO location, before the checkpoint record.
func TestRealDamageBeforeTheCheckpointRecord(t *testing.T) {
	primary, standby := primaryWithStandby(t, "log_checkpoints = on\n")
	primary.SQL(t, "checkpoint")
	primary.SQL(t, "insert into t select generate_series(1, 30000)")
	checkpoints := func() int {
		log, _ := os.ReadFile(primary.Conf.LogPath)
		return strings.Count(string(log), "checkpoint starting")
	}
	before := checkpoints()
	// a spread checkpoint begins with the next segment
	primary.Configure(t, "max_wal_size = 32MB\nmin_wal_size = 32MB\n")
	require.NoError(t, primary.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		primary.SQL(t, "insert into t values (1); select pg_switch_wal()")
		return checkpoints() > before
	}, time.Minute, timing.ConnectInterval)
	damage := writeRows(primary, t)
	primary.Configure(t, "checkpoint_completion_target = 0.0001\n")
	require.NoError(t, primary.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		return primary.SQL(t, "select checkpoint_lsn - redo_lsn > 50000 from pg_control_checkpoint()") == "t"
	}, time.Minute, timing.ConnectInterval)
	primary.Down(t, pg.Kill)
	require.NoError(t, prove(primary, t, standby))
	damage()
	require.ErrorIs(t, prove(primary, t, standby), crash.ErrWALDamaged)
}

// The last checkpoint is still on the previous timeline.
func TestRealWALIsReadAcrossAPromotion(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	pgtest.PromoteWithoutCheckpoint(t, func(text string) string { return a.SQL(t, text) }, func() error {
		return a.DB.Promote(t.Context())
	})
	flushed, err := wal.ParseLSN(a.SQL(t, "select pg_current_wal_flush_lsn()"))
	require.NoError(t, err)
	a.Down(t, pg.Kill)
	control, err := a.DB.Control(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, control.Timeline)
	here, err := a.DB.CrashEnd(t.Context(), control)
	require.NoError(t, err)
	require.EqualValues(t, 2, here.End.Timeline)
	require.GreaterOrEqual(t, here.End.LSN, flushed)
}

// A segment that ends in the middle of a record has been flushed and sent.
func TestRealATornRecordIsNoDamage(t *testing.T) {
	primary, standby := primaryWithStandby(t, "")
	primary.SQL(t, "checkpoint")
	writer, err := strconv.Atoi(primary.SQL(t, "select pid from pg_stat_activity where backend_type = 'walwriter'"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(writer, syscall.SIGSTOP))
	primary.SQL(t, "select pg_logical_emit_message(false, 'filler', repeat('x', 17 << 20))")
	require.NoError(t, primary.DB.Reload(t.Context())) // wakes the walsender
	awaitFlushed(primary, t)
	primary.Down(t, pg.Kill)
	control, err := primary.DB.Control(t.Context())
	require.NoError(t, err)
	here, err := primary.DB.CrashEnd(t.Context(), control)
	require.NoError(t, err)
	require.Equal(t, "t", standby.SQL(t, "select pg_last_wal_receive_lsn() > '"+here.End.LSN.String()+"'"))
	require.NoError(t, prove(primary, t, standby))
}

func TestRealAStandbyMustKnowWhatItHasFlushed(t *testing.T) {
	primary, standby := primaryWithStandby(t, "")
	damage := writeRows(primary, t)
	receiver, err := strconv.Atoi(standby.SQL(t, "select pid from pg_stat_wal_receiver"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(receiver, syscall.SIGSTOP))
	primary.Down(t, pg.Kill)
	require.ErrorContains(t, prove(primary, t, standby), "it is not known how far")
	require.ErrorContains(t, askFlushed(primary, t, standby), "its WAL receiver is still connected")
	require.NoError(t, syscall.Kill(receiver, syscall.SIGCONT))
	require.NoError(t, prove(primary, t, standby))
	require.ErrorContains(t, prove(primary, t, agenttest.RealAgent(t, "")), "found the system identifier")

	damage()
	standby.Down(t, pg.Fast)
	require.ErrorContains(t, prove(primary, t, standby), "it is not known how far")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		return standby.SQL(t, "select pg_last_wal_receive_lsn()") != ""
	}, time.Minute, timing.PollInterval)
	require.ErrorIs(t, prove(primary, t, standby), crash.ErrWALDamaged,
		"it names the beginning of the segment as received")
	standby.Promoted(t)
	require.ErrorContains(t, prove(primary, t, standby), "found a primary")
}

func TestRealARestartedStandbyThatStillReplaysProvesNothing(t *testing.T) {
	primary, standby := primaryWithStandby(t, "")
	standby.Down(t, pg.Fast)
	standby.Configure(t, "recovery_min_apply_delay = '1h'\n")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	writeRows(primary, t)
	writeRows(primary, t)()
	primary.Down(t, pg.Kill)
	standby.Down(t, pg.Fast)
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	require.ErrorContains(t, prove(primary, t, standby), "it has not yet replayed")
}

func TestRealTheWatcherHeedsOnFail(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = crm.State{
		Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}},
	}
	for _, onFail := range []string{"restart", "fence"} {
		cluster.Configuration = crm.CIB{Resources: []crm.Resource{{
			Name: "pgsqld", Ops: []crm.Op{{Name: "monitor", Interval: "1s", Role: crm.RolePromoted, OnFail: onFail}},
		}}}
		require.Equal(t, onFail == "restart", killAndHandle(a, t), onFail)
		_ = os.Remove(a.Server.RestartedFile())
	}
	require.Empty(t, cluster.Failed)
	require.Equal(t, claim.Unclaimed, a.Claim.State(), "the monitor waits for nobody")
}
