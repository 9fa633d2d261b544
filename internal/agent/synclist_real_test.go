//go:build realpg

package agent

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// The last standby is fenced: the primary goes on alone, once every node has the record that says so, and back when a standby has caught up.
func TestRealPrimaryGoesOnAloneAndBack(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.promoted(t)
	cluster := a.crm.(*fakeCluster)
	cluster.private["a keeps-list-pgsqld"] = "yes"
	a.req.Request = promotedMonitor()
	a.conf.Sync = metadata.SyncPrefer
	history, err := a.server.History(2)
	require.NoError(t, err)
	cluster.state = threeNodes(func(s *crm.State) { off(s, false, "c") })
	monitor := func(streams ...string) error {
		t.Helper()
		status, err := a.server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, streams...)
		a.remember(func(m *actionState) { m.ListLooked = time.Time{} })
		return a.list.KeepRecord(t.Context(), "b", status, history)
	}
	rules := func() []election.Rule {
		r, err := election.ParseRecord(cluster.property)
		require.NoError(t, err)
		return r.Sync
	}
	setting := func() string { return a.sql(t, "SHOW synchronous_standby_names") }
	commit := a.hangingCommit(t) // waits for a or b

	cluster.state = threeNodes(func(s *crm.State) { off(s, true, "a"); off(s, false, "c") })
	require.NoError(t, monitor())
	assert.Equal(t, `ANY 1 (a, b)`, setting(), "a is not fenced yet")
	cluster.state = threeNodes(func(s *crm.State) { off(s, false, "a"); stoppedOn(s, "c") })
	a.remember(func(m *actionState) { m.ListStopped = map[string]time.Time{"c": time.Now().Add(-time.Minute)} })
	cluster.behind = "c"
	require.NoError(t, monitor())
	assert.NotEmpty(t, setting(), "c has an older agent, which goes by its CIB")
	cluster.private["c stored-pgsqld"] = election.Knowledge{}.String()
	require.ErrorContains(t, monitor(), "commits go on waiting until c has the cluster's record")
	assert.Equal(t, []election.Rule{election.AloneRule("b")}, rules(), "the record comes first")
	assert.NotEmpty(t, setting())
	stillHangs(t, commit)
	cluster.behind = ""
	require.NoError(t, monitor())
	assert.Empty(t, setting())
	select {
	case <-commit:
	case <-time.After(time.Minute):
		t.Fatal("the commit still waits")
	}

	cluster.state = threeNodes(func(s *crm.State) { stoppedOn(s, "c") })
	require.NoError(t, monitor("a"))
	assert.Equal(t, `ANY 1 ("a")`, setting())
	assert.True(t, rules()[0].IsAlone(), "it is not known yet that a has what was acknowledged alone")
	require.NoError(t, monitor("a"))
	assert.True(t, rules()[0].IsAlone())
	require.Eventually(t, func() bool { return monitor("a") == nil && !rules()[0].IsAlone() }, time.Minute, timing.PollInterval)
	assert.Equal(t, []election.Rule{{Primary: "b", Need: 1, Of: []string{"a"}}}, rules())
	assert.NotContains(t, cluster.property, "alone=")
}

// alonePrimary has acknowledged commits alone, and standby a streams again. monitor is the next one, with all that a has flushed.
func alonePrimary(t *testing.T, settings string) (a realInstance, monitor func(), alone func() bool) {
	a = realInstance{realAgent(t, settings)}
	a.promoted(t)
	cluster := a.crm.(*fakeCluster)
	cluster.private["a keeps-list-pgsqld"] = "yes"
	cluster.state = threeNodes(func(s *crm.State) { stoppedOn(s, "c") })
	a.req.Request = promotedMonitor()
	a.conf.Sync = metadata.SyncPrefer
	history, err := a.server.History(2)
	require.NoError(t, err)
	monitorOf := func(streams ...string) {
		t.Helper()
		status, err := a.server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, streams...)
		a.remember(func(m *actionState) { m.ListLooked = time.Time{} })
		require.NoError(t, a.list.KeepRecord(t.Context(), "b", status, history))
	}
	alone = func() bool {
		r, err := election.ParseRecord(cluster.property)
		require.NoError(t, err)
		return r.Alone()
	}
	cluster.state = threeNodes(func(s *crm.State) { off(s, false, "a"); off(s, false, "c") })
	cluster.quorum.Flags = []string{crm.FlagWaitForAll}
	require.Eventually(t, func() bool { monitorOf(); return a.remembered().RuleHeldAt != 0 }, time.Minute, timing.PollInterval)
	require.True(t, alone())
	cluster.state = threeNodes(func(s *crm.State) { off(s, false, "c") })
	a.keepMemory()
	return a, func() { t.Helper(); monitorOf("a") }, alone
}

// A monitor that is killed when it has changed the list leaves no place of before the change for one that the standbys must have.
func TestRealListWasChangedByAMonitorThatWasKilled(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.sql(t, "SHOW synchronous_standby_names"))
	a.killed() // it was killed
	monitor()
	assert.True(t, alone(), "what was acknowledged since the last monitor may be here only")
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)

	a.rememberNow(func(m *actionState) { m.ListChanging = true }) // killed when the file was written, and before the reload
	a.sql(t, "ALTER SYSTEM SET synchronous_standby_names = ''")
	monitor()
	a.sql(t, "SELECT pg_reload_conf()")
	assert.Equal(t, `ANY 1 ("a")`, a.sql(t, "SELECT setting FROM pg_file_settings WHERE name = 'synchronous_standby_names' AND applied"))
}

func (a realInstance) checkpointer(t *testing.T) int {
	t.Helper()
	pid, err := strconv.Atoi(a.sql(t, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
	require.NoError(t, err)
	return pid
}

// checkpointerWaitsFor is CheckpointerMain between two checkpoints, also when it has been woken.
func (a realInstance) checkpointerWaitsFor(t *testing.T) string {
	t.Helper()
	return a.sql(t, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
}

// So they do as long as it gets no processor.
func TestRealCommitsPassUntilTheCheckpointerRuns(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	require.Eventually(t, func() bool { return a.checkpointerWaitsFor(t) == "CheckpointerMain" }, time.Minute, timing.PollInterval)
	pid := a.checkpointer(t)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	goOn := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(goOn)
	monitor()
	require.Equal(t, `ANY 1 ("a")`, a.sql(t, "SHOW synchronous_standby_names"))
	require.Equal(t, "CheckpointerMain", a.checkpointerWaitsFor(t))
	a.sql(t, "CREATE TABLE passed ()") // no standby has confirmed it
	monitor()
	monitor()
	assert.True(t, alone())
	goOn()
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
}

// As long as the checkpointer is busy, commits pass by the older setting.
func TestRealCommitsPassUntilTheCheckpointerKnowsTheList(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "shared_buffers = 128MB\nmax_wal_size = 4GB\ncheckpoint_timeout = 1h\n")
	pid := a.checkpointer(t)
	goOn := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(goOn)
	a.sql(t, "CREATE TABLE dirty (n int, filler text)")
	// It is stopped in the middle of a checkpoint, while the disk works for it: it holds no spinlock then, for which the whole
	// server would wait.
	waitsForDisk := func() bool { return strings.HasPrefix(a.checkpointerWaitsFor(t), "DataFile") }
	require.Eventually(t, func() bool {
		goOn()
		a.sql(t, "TRUNCATE dirty; INSERT INTO dirty SELECT n, repeat('x', 1000) FROM generate_series(1, 60000) n")
		done := make(chan struct{})
		go func() {
			defer close(done)
			if c, err := a.db.Connect(t.Context()); err == nil {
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
	require.Equal(t, `ANY 1 ("a")`, a.sql(t, "SHOW synchronous_standby_names"))
	a.sql(t, "CREATE TABLE passed ()") // no standby has confirmed it
	monitor()
	monitor()
	assert.True(t, alone())
	goOn()
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
}

// start_opts outweighs what the agent changes: it finds that out once, and leaves the setting and the record as they are.
func TestRealListThatStartOptsFixIsLeftAlone(t *testing.T) {
	a := newRealAgent(t)
	a.run(t, "initdb", "-D", a.conf.DataDir, "-A", "peer", "--no-sync", "--no-locale")
	a.configure(t, "listen_addresses = ''\nshared_buffers = 4MB\n")
	a.conf.StartOpts = "-c 'synchronous_standby_names=ANY 1 (a)'"
	a.useInstance()
	require.NoError(t, a.server.StartStandby(t.Context()))
	cluster := a.crm.(*fakeCluster)
	cluster.state = threeNodes(func(*crm.State) {})
	a.req.Request, a.conf.Sync = recurringMonitor(), metadata.SyncStrict
	status, err := a.server.Status(t.Context())
	require.NoError(t, err)
	a.list.PrepareStandby(t.Context(), status)
	assert.True(t, a.remembered().ListReady, "a standby does not try again")
	assert.Equal(t, "yes", cluster.private["b keeps-list-pgsqld"])

	a.promoted(t)
	a.forget()
	a.req.Request = promotedMonitor()
	cluster.private["a keeps-list-pgsqld"], cluster.private["c keeps-list-pgsqld"] = "yes", "yes"
	history, err := a.server.History(2)
	require.NoError(t, err)
	tries := 0
	for range 4 {
		status, err := a.server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, "a", "c")
		a.remember(func(m *actionState) { m.ListLooked = time.Time{} })
		if a.list.KeepRecord(t.Context(), "b", status, history) != nil {
			tries++
		}
	}
	assert.Equal(t, 1, tries)
	assert.Equal(t, "ANY 1 (a)", a.sql(t, "SELECT setting FROM pg_file_settings WHERE name = 'synchronous_standby_names'"), "what was tried in vain is gone")
	record, err := election.ParseRecord(cluster.property)
	require.NoError(t, err)
	assert.Equal(t, []election.Rule{{Primary: "b", Need: 1, Of: []string{"a"}}}, record.Sync)
}

// The method and the order are the administrator's, and a wish that cannot be read changes nothing.
func TestRealListAsItIsWishedFor(t *testing.T) {
	a, monitor, _ := alonePrimary(t, "")
	monitor()
	var err error
	a.conf.Wish, err = election.ParseWish("FIRST 2 (c, *)")
	require.NoError(t, err)
	monitor()
	assert.Equal(t, `FIRST 1 ("a")`, a.sql(t, "SHOW synchronous_standby_names"), "c is away")
	a.conf.Sync = metadata.SyncStrict
	monitor()
	assert.Equal(t, `FIRST 2 ("c", "a")`, a.sql(t, "SHOW synchronous_standby_names"))
	a.conf.Wish, a.conf.WrongWish = election.Wish{}, true
	monitor()
	assert.Equal(t, `FIRST 2 ("c", "a")`, a.sql(t, "SHOW synchronous_standby_names"))
	assert.True(t, a.list.OtherOrder(`FIRST 1 ("c", "a")`, election.Rule{Need: 1, Of: []string{"a", "c"}}), "the method goes with the wish")
}

func TestRealMistypedWishKeepsNoPrimaryAlone(t *testing.T) {
	a, monitor, _ := alonePrimary(t, "")
	a.conf.WrongWish = true
	monitor()
	assert.Equal(t, `ANY 1 ("a")`, a.sql(t, "SHOW synchronous_standby_names"))
	assert.True(t, a.list.MayChangeList(t.Context(), election.Rule{Primary: "b", Need: 1, Of: []string{"a"}}), "a may be lost next")
}

// A standby joins the list only when the listed one has stored the record that says so. Its copy of the CIB is not enough, nor is
// it enough that it was cut off, or is being restarted.
func TestRealListGrowsOnlyWhenTheStandbysHaveStoredIt(t *testing.T) {
	a, monitor, alone := alonePrimary(t, "")
	require.Eventually(t, func() bool { monitor(); return !alone() }, time.Minute, timing.PollInterval)
	cluster := a.crm.(*fakeCluster)
	before := a.records.Stored().Record.Version()
	history, err := a.server.History(2)
	require.NoError(t, err)
	setting := func(told string, change func(*crm.State)) string {
		t.Helper()
		cluster.state, cluster.private["a stored-pgsqld"], cluster.private["c keeps-list-pgsqld"] = threeNodes(change), told, "yes"
		status, err := a.server.Status(t.Context())
		require.NoError(t, err)
		status.Standbys = standbys(status.Current.LSN, "a", "c")
		a.remember(func(m *actionState) { m.ListLooked = time.Time{} })
		require.NoError(t, a.list.KeepRecord(t.Context(), "b", status, history))
		return a.sql(t, "SHOW synchronous_standby_names")
	}
	old := election.Knowledge{Version: before, Unbroken: true}.String()
	assert.Equal(t, `ANY 1 ("a")`, setting(old, func(*crm.State) {}))
	assert.Contains(t, cluster.property, "sync=b:1:a,c")
	assert.Zero(t, cluster.preferred, "this primary may be cut off")
	assert.Equal(t, before, a.records.Stored().Record.Version(), "what is only proposed is not stored")
	assert.Equal(t, `ANY 1 ("a")`, setting(old, func(s *crm.State) { stoppedOn(s, "a") }))
	assert.Equal(t, `ANY 1 ("a")`, setting("", func(s *crm.State) { off(s, true, "a") }))

	record, err := election.ParseRecord(cluster.property)
	require.NoError(t, err)
	assert.Equal(t, `ANY 1 ("a", "c")`, setting(election.Knowledge{Version: record.Version()}.String(), func(*crm.State) {}))
	assert.Equal(t, cluster.property, a.records.Stored().Record.String())
	assert.Equal(t, 1, cluster.preferred, "no node with an older agent brings the record of before back")
}
