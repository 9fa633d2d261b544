//go:build realpg

package syncrep_test

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// The last standby is fenced. The primary continues alone once every node has the record that says so, until a standby
// has caught up.
func TestRealPrimaryGoesOnAloneAndBack(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Attributes["a keeps-list-pgsqld"] = "yes"
	a.Req.Request = agenttest.PromotedMonitor()
	a.Conf.Sync = metadata.SyncPrefer
	history, err := a.Server.History(2)
	require.NoError(t, err)
	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { off(s, false, "c") })
	monitor := func(streams ...string) error {
		t.Helper()
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, streams...)
		a.Remember(func(m *assembly.ActionState) { m.ListCheckedAt = time.Time{} })
		return a.List.KeepRecord(t.Context(), "b", status, history)
	}
	rules := func() []election.Rule {
		r, err := election.ParseRecord(cluster.Record)
		require.NoError(t, err)
		return r.Sync
	}
	setting := func() string { return a.SQL(t, "SHOW synchronous_standby_names") }
	commit := a.HangingCommit(t) // waits for a or b

	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { off(s, true, "a"); off(s, false, "c") })
	require.NoError(t, monitor())
	assert.Equal(t, `ANY 1 (a, b)`, setting(), "a is not fenced yet")
	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { off(s, false, "a"); stoppedOn(s, "c") })
	a.Remember(func(m *assembly.ActionState) {
		m.ListAwaySince = map[string]time.Time{"c": time.Now().Add(-time.Minute)}
	})
	cluster.Behind = "c"
	require.ErrorContains(t, monitor(), "commits go on waiting until c has the promotion record")
	assert.Equal(t, []election.Rule{election.AloneRule("b")}, rules(), "the record comes first")
	assert.NotEmpty(t, setting())
	agenttest.StillHangs(t, commit)
	cluster.Behind = ""
	require.NoError(t, monitor())
	assert.Empty(t, setting())
	select {
	case <-commit:
	case <-time.After(time.Minute):
		t.Fatal("the commit still waits")
	}

	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "c") })
	require.NoError(t, monitor("a"))
	assert.Equal(t, `ANY 1 ("a")`, setting())
	assert.True(t, rules()[0].IsAlone(), "it is not known yet that a has what was acknowledged alone")
	require.NoError(t, monitor("a"))
	assert.True(t, rules()[0].IsAlone())
	require.Eventually(t, func() bool {
		return monitor("a") == nil && !rules()[0].IsAlone()
	}, time.Minute, timing.PollInterval)
	assert.Equal(t, []election.Rule{{Primary: "b", Need: 1, Of: []string{"a"}}}, rules())
	assert.NotContains(t, cluster.Record, "alone=")
}

// A stopped standby is awaited for a moment, but not one whose data adopt has given up.
func TestRealPrimaryDoesNotAwaitAClone(t *testing.T) {
	for ban, alone := range map[string]bool{"cli-ban-pgsqld-on-a": false, "pgsqlms-rebuild-pgsqld-on-a": true} {
		a := agenttest.RealAgent(t, "")
		a.Promoted(t)
		a.Req.Request, a.Conf.Sync = agenttest.PromotedMonitor(), metadata.SyncPrefer
		cluster := a.Cluster.(*agenttest.FakeCluster)
		cluster.Attributes["a stored-pgsqld"] = election.StoredSummary{}.String()
		cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) {
			off(s, false, "c")
			stoppedOn(s, "a")
			s.Bans = []crm.Ban{{ID: ban, Resource: "pgsqld", Node: "a", Score: -crm.Infinity}}
		})
		history, err := a.Server.History(2)
		require.NoError(t, err)
		a.HangingCommit(t) // waits for a
		for range 2 {      // the first monitor writes the record
			status, err := a.Server.Status(t.Context())
			require.NoError(t, err)
			a.Remember(func(m *assembly.ActionState) { m.ListCheckedAt, m.ListAwaySince = time.Time{}, nil })
			require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, history))
		}
		assert.Equal(t, alone, a.SQL(t, "SHOW synchronous_standby_names") == "", ban)
	}
}

// alonePrimary returns a primary that has acknowledged commits alone. monitor runs its next monitor, with standby a
// caught up.
func alonePrimary(t *testing.T, settings string) (a agenttest.RealInstance, monitor func(), alone func() bool) {
	a = agenttest.RealAgent(t, settings)
	a.Promoted(t)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Attributes["a keeps-list-pgsqld"] = "yes"
	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { stoppedOn(s, "c") })
	a.Req.Request = agenttest.PromotedMonitor()
	a.Conf.Sync = metadata.SyncPrefer
	history, err := a.Server.History(2)
	require.NoError(t, err)
	monitorOf := func(streams ...string) {
		t.Helper()
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, streams...)
		a.Remember(func(m *assembly.ActionState) { m.ListCheckedAt = time.Time{} })
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, history))
	}
	alone = func() bool {
		r, err := election.ParseRecord(cluster.Record)
		require.NoError(t, err)
		return r.Alone()
	}
	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { off(s, false, "a"); off(s, false, "c") })
	cluster.QuorumState.Flags = []string{crm.FlagWaitForAll}
	require.Eventually(t, func() bool {
		monitorOf()
		return a.Remembered().RuleInForceAt != 0
	}, time.Minute, timing.PollInterval)
	require.True(t, alone())
	cluster.ClusterState = agenttest.ThreeNodes(func(s *crm.State) { off(s, false, "c") })
	a.SaveState()
	return a, func() { t.Helper(); monitorOf("a") }, alone
}

// If a monitor is killed after changing the list, the next one does not assume that the new rule held at an earlier
// LSN.
func TestRealListWasChangedByAMonitorThatWasKilled(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	a.Killed()
	monitor()
	assert.True(t, alone(), "what was acknowledged since the last monitor may be here only")
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)

	// killed when the file was written, and before the reload
	a.RememberNow(func(m *assembly.ActionState) { m.ListChanging = true })
	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = ''")
	monitor()
	a.SQL(t, "SELECT pg_reload_conf()")
	assert.Equal(t, `ANY 1 ("a")`,
		a.SQL(t, "SELECT setting FROM pg_file_settings WHERE name = 'synchronous_standby_names' AND applied"))
}

func checkpointer(a agenttest.RealInstance, t *testing.T) int {
	t.Helper()
	pid, err := strconv.Atoi(a.SQL(t, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
	require.NoError(t, err)
	return pid
}

// checkpointerWaitsFor returns its wait event. That is CheckpointerMain between two checkpoints, even after it has been
// woken.
func checkpointerWaitsFor(a agenttest.RealInstance, t *testing.T) string {
	t.Helper()
	return a.SQL(t, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
}

// Commits do not wait for the new list as long as the checkpointer does not run.
func TestRealCommitsPassUntilTheCheckpointerRuns(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	require.Eventually(t, func() bool {
		return checkpointerWaitsFor(a, t) == "CheckpointerMain"
	}, time.Minute, timing.PollInterval)
	pid := checkpointer(a, t)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	goOn := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(goOn)
	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	require.Equal(t, "CheckpointerMain", checkpointerWaitsFor(a, t))
	a.SQL(t, "CREATE TABLE passed ()") // no standby has confirmed it
	monitor()
	monitor()
	assert.True(t, alone())
	goOn()
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
}

// A checkpointer that does not sleep may be applying an earlier, empty list, which would release the waiting commit.
func TestRealAWaitingCommitProvesNothingUnlessTheCheckpointerSleeps(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.HangingCommit(t)
	pid := checkpointer(a, t)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	require.False(t, a.CommitsWait(t))
}

// A checkpoint is spread over minutes. Before PostgreSQL 14, the checkpointer shows no wait event in its pauses.
func TestRealASpreadCheckpointDoesNotKeepThePrimaryAlone(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "shared_buffers = 128MB\nmax_wal_size = 4GB\ncheckpoint_timeout = 1h\n")
	a.SQL(t, "CHECKPOINT")
	a.SQL(t, "CREATE TABLE dirty AS SELECT n, repeat('x', 1000) FROM generate_series(1, 30000) n")
	begin := a.SQL(t, "SELECT proname FROM pg_proc WHERE proname IN ('pg_start_backup', 'pg_backup_start')")
	a.SQLInBackground(t, "SELECT "+begin+"('spread', false)")
	require.Eventually(t, func() bool {
		return checkpointerWaitsFor(a, t) != "CheckpointerMain"
	}, time.Minute, timing.PollInterval)

	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	if a.SQL(t, "SELECT current_setting('server_version_num')::int < 140000") == "t" {
		for range 10 {
			monitor()
		}
		require.True(t, alone(), "a checkpointer without a wait event proves nothing by itself")
	}
	a.SQLInBackground(t, "DO $$BEGIN LOOP INSERT INTO dirty VALUES (0); COMMIT; END LOOP; END$$")
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
	require.NotEqual(t, "CheckpointerMain", checkpointerWaitsFor(a, t), "the checkpoint goes on")
}

// As long as the checkpointer is busy, commits follow the older setting.
func TestRealCommitsPassUntilTheCheckpointerKnowsTheList(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "shared_buffers = 128MB\nmax_wal_size = 4GB\ncheckpoint_timeout = 1h\n")
	pid := checkpointer(a, t)
	goOn := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(goOn)
	a.SQL(t, "CREATE TABLE dirty (n int, filler text)")
	// It is stopped during a checkpoint while it waits for the disk. It then holds no spinlock, which would block the
	// whole server.
	waitsForDisk := func() bool { return strings.HasPrefix(checkpointerWaitsFor(a, t), "DataFile") }
	require.Eventually(t, func() bool {
		goOn()
		a.SQL(t, "TRUNCATE dirty; INSERT INTO dirty SELECT n, repeat('x', 1000) FROM generate_series(1, 60000) n")
		done := make(chan struct{})
		go func() {
			defer close(done)
			if c, err := a.DB.Connect(t.Context()); err == nil {
				defer c.Close()
				_ = c.Checkpoint(t.Context())
			}
		}()
		for {
			select {
			case <-done:
				return false
			default:
			}
			if waitsForDisk() {
				require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
				return waitsForDisk()
			}
		}
	}, time.Minute, timing.PollInterval)

	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	a.SQL(t, "CREATE TABLE passed ()") // no standby has confirmed it
	monitor()
	monitor()
	assert.True(t, alone())
	goOn()
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
}

// start_opts overrides what the agent sets. The agent finds that out once, and leaves the setting and the record as
// they are.
func TestRealListThatStartOptsFixIsLeftAlone(t *testing.T) {
	a := agenttest.NewRealAgent(t)
	a.Run(t, "initdb", "-D", a.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale")
	a.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\n")
	a.Conf.StartOpts = "-c 'synchronous_standby_names=ANY 1 (a)'"
	a.UseInstance()
	require.NoError(t, a.Server.StartStandby(t.Context()))
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
	a.Req.Request, a.Conf.Sync = agenttest.RecurringMonitor(), metadata.SyncStrict
	status, err := a.Server.Status(t.Context())
	require.NoError(t, err)
	a.List.PrepareStandby(t.Context(), status)
	assert.Equal(t, "yes", a.Remembered().KeepsList, "a standby does not try again")
	assert.Equal(t, "yes", cluster.Attributes["b keeps-list-pgsqld"])

	a.Promoted(t)
	a.Forget()
	a.Req.Request = agenttest.PromotedMonitor()
	cluster.Attributes["a keeps-list-pgsqld"], cluster.Attributes["c keeps-list-pgsqld"] = "yes", "yes"
	history, err := a.Server.History(2)
	require.NoError(t, err)
	tries := 0
	for range 4 {
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, "a", "c")
		a.Remember(func(m *assembly.ActionState) { m.ListCheckedAt = time.Time{} })
		if a.List.KeepRecord(t.Context(), "b", status, history) != nil {
			tries++
		}
	}
	assert.Equal(t, 1, tries)
	assert.Equal(t, "ANY 1 (a)",
		a.SQL(t, "SELECT setting FROM pg_file_settings WHERE name = 'synchronous_standby_names'"),
		"what was tried in vain is gone")
	record, err := election.ParseRecord(cluster.Record)
	require.NoError(t, err)
	assert.Equal(t, []election.Rule{{Primary: "b", Need: 1, Of: []string{"a"}}}, record.Sync)
}

// sync_standbys decides the method and the order. An invalid value changes nothing.
func TestRealListFollowsSyncStandbys(t *testing.T) {
	a, monitor, _ := alonePrimary(t, "")
	monitor()
	var err error
	a.Conf.SyncSpec, err = election.ParseSyncSpec("FIRST 2 (c, *)")
	require.NoError(t, err)
	monitor()
	assert.Equal(t, `FIRST 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"), "c is away")
	a.Conf.Sync = metadata.SyncStrict
	monitor()
	assert.Equal(t, `FIRST 2 ("c", "a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	a.Conf.SyncSpec, a.Conf.SyncSpecInvalid = election.SyncSpec{}, true
	monitor()
	assert.Equal(t, `FIRST 2 ("c", "a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	assert.True(t, a.List.NeedsReorder(`FIRST 1 ("c", "a")`, election.Rule{Need: 1, Of: []string{"a", "c"}}),
		"the method follows sync_standbys")
}

func TestRealInvalidSyncStandbysKeepsNoPrimaryAlone(t *testing.T) {
	a, monitor, _ := alonePrimary(t, "")
	a.Conf.SyncSpecInvalid = true
	monitor()
	assert.Equal(t, `ANY 1 ("a")`, a.SQL(t, "SHOW synchronous_standby_names"))
	assert.True(t, a.List.MayChangeList(t.Context(), election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}),
		"a may be lost next")
}

// A standby joins the list only when the listed one has stored the record that says so. Its copy of the CIB is not
// enough, nor is it enough that it was cut off, or is being restarted.
func TestRealListGrowsOnlyWhenTheStandbysHaveStoredIt(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
	cluster := a.Cluster.(*agenttest.FakeCluster)
	before := a.Records.Stored().Record.Version()
	history, err := a.Server.History(2)
	require.NoError(t, err)
	setting := func(published string, change func(*crm.State)) string {
		t.Helper()
		cluster.ClusterState, cluster.Attributes["a stored-pgsqld"], cluster.Attributes["c keeps-list-pgsqld"] =
			agenttest.ThreeNodes(change), published, "yes"
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, "a", "c")
		a.Remember(func(m *assembly.ActionState) { m.ListCheckedAt = time.Time{} })
		require.NoError(t, a.List.KeepRecord(t.Context(), "b", status, history))
		return a.SQL(t, "SHOW synchronous_standby_names")
	}
	old := election.StoredSummary{Version: before, RecordIsCurrent: true}.String()
	assert.Equal(t, `ANY 1 ("a")`, setting(old, func(*crm.State) {}))
	assert.Contains(t, cluster.Record, "sync=b:1:a,c")
	assert.Zero(t, cluster.Preferred, "this primary may be cut off")
	assert.Equal(t, before, a.Records.Stored().Record.Version(), "what is only proposed is not stored")
	assert.Equal(t, `ANY 1 ("a")`, setting(old, func(s *crm.State) { stoppedOn(s, "a") }))
	assert.Equal(t, `ANY 1 ("a")`, setting("", func(s *crm.State) { off(s, true, "a") }))

	record, err := election.ParseRecord(cluster.Record)
	require.NoError(t, err)
	assert.Equal(t, `ANY 1 ("a", "c")`,
		setting(election.StoredSummary{Version: record.Version()}.String(), func(*crm.State) {}))
	assert.Equal(t, cluster.Record, a.Records.Stored().Record.String())
	assert.Equal(t, 1, cluster.Preferred, "no node brings the record of before back")
}
