//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// followedPrimary is b and a standby that streams from it. The name of that one's node is the directory of its socket.
func followedPrimary(t *testing.T, settings string) (primary, standby realInstance) {
	settings += "autovacuum = off\nwal_retrieve_retry_interval = '100ms'\n"
	primary = realInstance{realAgent(t, "primary_conninfo = 'host=/nowhere port=5432 user=postgres'\n"+settings)}
	primary.down(t, pg.Fast)
	standby = primary.copied(t)
	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)
	standby.configure(t, "primary_conninfo = 'host="+primary.conf.Host+" port=5432 user=postgres'\n")
	require.NoError(t, standby.server.StartStandby(t.Context()))
	primary.crm.(*fakeCluster).state = crm.State{Quorum: true, Instances: []crm.Instance{
		{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true},
		{Resource: "pgsqld", Node: standby.conf.Host, Role: crm.RoleUnpromoted, Managed: true},
	}}
	primary.sql(t, "create table t(n int)")
	primary.awaitFlushed(t)
	return primary, standby
}

func (a realInstance) awaitFlushed(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		return a.sql(t, "select flush_lsn = pg_current_wal_flush_lsn() from pg_stat_replication") == "t"
	}, time.Minute, timing.PollInterval)
}

// writeRows commits some pages of WAL, and gives a function that damages the first of them.
func (a realInstance) writeRows(t *testing.T) (damage func()) {
	t.Helper()
	name, offset, _ := strings.Cut(a.sql(t, "select * from pg_walfile_name_offset(pg_current_wal_insert_lsn())"), "|")
	at, err := strconv.ParseInt(offset, 10, 64)
	require.NoError(t, err)
	a.sql(t, "insert into t select generate_series(1, 1000)")
	a.awaitFlushed(t)
	return func() {
		f, err := os.OpenFile(filepath.Join(a.conf.DataDir, "pg_wal", name), os.O_WRONLY, 0)
		require.NoError(t, err)
		defer f.Close()
		_, err = f.WriteAt([]byte("not what was written"), at+100)
		require.NoError(t, err)
	}
}

// proof is the watcher's, for a primary that is down.
func (a realInstance) proof(t *testing.T, standby realInstance) error {
	t.Helper()
	control, err := a.db.Control(t.Context())
	require.NoError(t, err)
	return crash.ProveRestart(t.Context(), a.db, control, crash.RestartProof{Self: "b"}, []string{standby.conf.Host})
}

// killedAndWatched says whether the watcher has started it again.
func (a realInstance) killedAndWatched(t *testing.T) bool {
	t.Helper()
	postmaster, err := a.db.Watch()
	require.NoError(t, err)
	defer postmaster.Close()
	a.down(t, pg.Kill)
	restarted, err := a.crashes.DealWithDeath(t.Context(), postmaster)
	require.NoError(t, err)
	require.Equal(t, restarted, a.server.PostmasterRuns())
	return restarted
}

func TestRealNoRestartInPlaceOnDamagedWAL(t *testing.T) {
	primary, _ := followedPrimary(t, "")
	primary.writeRows(t)
	require.True(t, primary.killedAndWatched(t), "its WAL is whole")
	require.NoError(t, os.Remove(primary.server.RestartedFile()))
	primary.writeRows(t)()
	require.False(t, primary.killedAndWatched(t))
	require.Equal(t, []string{"b pgsqld"}, primary.crm.(*fakeCluster).failed)
}

// A crash recovery begins before the checkpoint's own record.
func TestRealDamageBeforeTheCheckpointRecord(t *testing.T) {
	primary, standby := followedPrimary(t, "log_checkpoints = on\n")
	primary.sql(t, "checkpoint")
	primary.sql(t, "insert into t select generate_series(1, 30000)")
	checkpoints := func() int {
		log, _ := os.ReadFile(primary.conf.LogPath)
		return strings.Count(string(log), "checkpoint starting")
	}
	before := checkpoints()
	primary.configure(t, "max_wal_size = 32MB\nmin_wal_size = 32MB\n") // a spread checkpoint begins with the next segment
	require.NoError(t, primary.db.Reload(t.Context()))
	require.Eventually(t, func() bool {
		primary.sql(t, "insert into t values (1); select pg_switch_wal()")
		return checkpoints() > before
	}, time.Minute, timing.ConnectInterval)
	damage := primary.writeRows(t)
	primary.configure(t, "checkpoint_completion_target = 0.0001\n")
	require.NoError(t, primary.db.Reload(t.Context()))
	require.Eventually(t, func() bool {
		return primary.sql(t, "select checkpoint_lsn - redo_lsn > 50000 from pg_control_checkpoint()") == "t"
	}, time.Minute, timing.ConnectInterval)
	primary.down(t, pg.Kill)
	require.NoError(t, primary.proof(t, standby))
	damage()
	require.ErrorIs(t, primary.proof(t, standby), crash.ErrWALShort)
}

// The last checkpoint is still one of the timeline before.
func TestRealWALIsReadAcrossAPromotion(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	checkpointer, err := strconv.Atoi(a.sql(t, "select pid from pg_stat_activity where backend_type = 'checkpointer'"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(checkpointer, syscall.SIGSTOP))
	a.promoted(t)
	flushed, err := wal.ParseLSN(a.sql(t, "select pg_current_wal_flush_lsn()"))
	require.NoError(t, err)
	a.down(t, pg.Kill)
	control, err := a.db.Control(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 1, control.Timeline)
	here, err := a.db.CrashEnd(t.Context(), control)
	require.NoError(t, err)
	require.EqualValues(t, 2, here.End.Timeline)
	require.GreaterOrEqual(t, here.End.LSN, flushed)
}

// The end of a segment is flushed and sent, in the middle of a record.
func TestRealATornRecordIsNoDamage(t *testing.T) {
	primary, standby := followedPrimary(t, "")
	primary.sql(t, "checkpoint")
	writer, err := strconv.Atoi(primary.sql(t, "select pid from pg_stat_activity where backend_type = 'walwriter'"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(writer, syscall.SIGSTOP))
	primary.sql(t, "select pg_logical_emit_message(false, 'filler', repeat('x', 17 << 20))")
	require.NoError(t, primary.db.Reload(t.Context())) // wakes the walsender
	primary.awaitFlushed(t)
	primary.down(t, pg.Kill)
	control, err := primary.db.Control(t.Context())
	require.NoError(t, err)
	here, err := primary.db.CrashEnd(t.Context(), control)
	require.NoError(t, err)
	require.Equal(t, "t", standby.sql(t, "select pg_last_wal_receive_lsn() > '"+here.End.LSN.String()+"'"))
	require.NoError(t, primary.proof(t, standby))
}

func TestRealAStandbyMustKnowWhatItHasFlushed(t *testing.T) {
	primary, standby := followedPrimary(t, "")
	damage := primary.writeRows(t)
	receiver, err := strconv.Atoi(standby.sql(t, "select pid from pg_stat_wal_receiver"))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(receiver, syscall.SIGSTOP))
	primary.down(t, pg.Kill)
	require.ErrorContains(t, primary.proof(t, standby), "its WAL receiver is still connected")
	require.NoError(t, syscall.Kill(receiver, syscall.SIGCONT))
	require.NoError(t, primary.proof(t, standby))
	require.ErrorContains(t, primary.proof(t, realInstance{realAgent(t, "")}), "found the system identifier")

	damage()
	standby.down(t, pg.Fast)
	require.ErrorContains(t, primary.proof(t, standby), "it is not known how far")
	require.NoError(t, standby.server.StartStandby(t.Context()))
	require.Eventually(t, func() bool { return standby.sql(t, "select pg_last_wal_receive_lsn()") != "" }, time.Minute, timing.PollInterval)
	require.ErrorIs(t, primary.proof(t, standby), crash.ErrWALShort, "it names the beginning of the segment as received")
	standby.promoted(t)
	require.ErrorContains(t, primary.proof(t, standby), "found a primary")
}

func TestRealARestartedStandbyThatStillReplaysProvesNothing(t *testing.T) {
	primary, standby := followedPrimary(t, "")
	standby.down(t, pg.Fast)
	standby.configure(t, "recovery_min_apply_delay = '1h'\n")
	require.NoError(t, standby.server.StartStandby(t.Context()))
	primary.writeRows(t)
	primary.writeRows(t)()
	primary.down(t, pg.Kill)
	standby.down(t, pg.Fast)
	require.NoError(t, standby.server.StartStandby(t.Context()))
	require.ErrorContains(t, primary.proof(t, standby), "it has not yet replayed")
}

func TestRealTheWatcherHeedsOnFail(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	cluster := a.crm.(*fakeCluster)
	cluster.state = crm.State{Quorum: true, Instances: []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted, Managed: true}}}
	for _, onFail := range []string{"restart", "fence"} {
		cluster.cib = cibWith(t, `<op id="o" name="monitor" interval="1s" role="Promoted" on-fail="`+onFail+`"/>`)
		require.Equal(t, onFail == "restart", a.killedAndWatched(t), onFail)
		_ = os.Remove(a.server.RestartedFile())
	}
	require.Empty(t, cluster.failed)
	require.NoFileExists(t, a.claim.DeathFile(), "the monitor waits for nobody")
}
