//go:build realpg

package slots_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// slotCluster has three instances with slots=true: a is the primary, b and c stream from it.
type slotCluster struct {
	t       *testing.T
	cluster *agenttest.FakeCluster
	a, b, c agenttest.RealInstance
}

func newSlotCluster(t *testing.T, settings string) *slotCluster {
	a := agenttest.RealAgent(t, "max_replication_slots = 5\n")
	if settings != "" && a.Before13(t) {
		t.Skip("PostgreSQL 12 has no max_slot_wal_keep_size")
	}
	a.Down(t, pg.Fast)
	a.Configure(t, settings)
	s := &slotCluster{t: t, cluster: a.Cluster.(*agenttest.FakeCluster), a: a, b: a.Copied(t), c: a.Copied(t)}
	s.cluster.Configuration.NodeNames = []string{"a", "b", "c"}
	for node, i := range map[string]agenttest.RealInstance{"a": s.a, "b": s.b, "c": s.c} {
		i.Cluster, i.Conf.Slots = s.cluster, true
		i.Wire()
		i.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + node, "OCF_RESKEY_CRM_meta_interval=1000",
			"OCF_RESKEY_CRM_meta_timeout=60000",
		}, time.Now()))
		i.Remember(func(m *assembly.ActionState) { m.Nodes = s.cluster.Configuration.NodeNames })
		i.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" port=5432 user=postgres application_name="+node+
			"'\nwal_retrieve_retry_interval = '100ms'\n")
		require.NoError(t, i.Server.StartStandby(t.Context()))
		if node == "a" {
			i.Promoted(t)
		}
	}
	s.stream(s.b, s.c)
	return s
}

// check runs a check of the slots on each instance.
func (s *slotCluster) check(all ...agenttest.RealInstance) {
	s.t.Helper()
	for _, i := range all {
		status, err := i.Server.Status(s.t.Context())
		require.NoError(s.t, err)
		require.NoError(s.t, i.Slots.CheckNow(s.t.Context(), status))
	}
}

// stream waits until the primary sees that the standbys have replayed everything.
func (s *slotCluster) stream(all ...agenttest.RealInstance) {
	s.t.Helper()
	for _, i := range all {
		require.Eventually(s.t, func() bool {
			return s.a.SQL(s.t, "SELECT count(*) FROM pg_stat_replication WHERE application_name = '"+i.Req.Node()+
				"' AND state = 'streaming' AND replay_lsn = pg_current_wal_lsn()") == "1"
		}, time.Minute, timing.PollInterval, "%s streams", i.Req.Node())
	}
}

// write fills some WAL segments, and makes the primary remove those that it need not keep.
func (s *slotCluster) write() {
	s.t.Helper()
	for range 3 {
		s.a.SQL(s.t, "CREATE TABLE IF NOT EXISTS written (); DROP TABLE written; SELECT pg_switch_wal()")
	}
	s.a.SQL(s.t, "CHECKPOINT")
}

func (s *slotCluster) slots(i agenttest.RealInstance) string {
	return strings.ReplaceAll(i.SQL(s.t, "SELECT slot_name FROM pg_replication_slots ORDER BY 1"), "\n", " ")
}

// restartLSN returns the LSN from which an instance keeps WAL for a node.
func (s *slotCluster) restartLSN(i agenttest.RealInstance, node string) string {
	return i.SQL(s.t, "SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = '"+query.MemberSlot(node)+"'")
}

func (s *slotCluster) before(one, other string) bool {
	return s.a.SQL(s.t, "SELECT '"+one+"'::pg_lsn < '"+other+"'::pg_lsn") == "t"
}

// Consumers of logical slots could read up to a new slot's position at once, and so past what the standby has.
func TestRealANewSlotWaitsForItsStandbyIfThereAreConsumers(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\nwal_keep_size = '1GB'\n")
	s.a.Conf.LogicalFailoverSet = true
	behind, err := s.a.Server.Status(t.Context())
	require.NoError(t, err)
	s.write()
	require.NoError(t, s.a.Slots.CheckNow(t.Context(), behind))
	require.Empty(t, s.slots(s.a))

	// c gets the last one
	s.a.SQL(t, "SELECT pg_create_physical_replication_slot('own_' || n, true) FROM generate_series(1, 3) n")
	s.stream(s.b, s.c)
	s.check(s.a)
	require.Equal(t, "own_1 own_2 own_3 pgsqlms_b pgsqlms_c", s.slots(s.a))
	require.Equal(t, "0",
		s.a.SQL(t, "SELECT count(*) FROM pg_replication_slots WHERE temporary OR restart_lsn IS NULL"))
}

// Every node keeps the WAL that each other node has not received, also while that node is away, so it can stream from
// the next primary. The agent drops no slot that it has not created.
func TestRealSlotsFollowTheMembers(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	s.a.SQL(t, "SELECT pg_create_physical_replication_slot('by_hand')")
	s.b.SQL(t, "SELECT pg_create_physical_replication_slot('by_hand')")
	s.check(s.a, s.b, s.c)
	require.Equal(t, "by_hand pgsqlms_b pgsqlms_c", s.slots(s.a))
	require.Equal(t, "by_hand pgsqlms_a pgsqlms_c", s.slots(s.b))
	require.Equal(t, "pgsqlms_a pgsqlms_b", s.slots(s.c))
	require.Eventually(t, func() bool {
		return s.a.SQL(t, "SELECT count(*) FROM pg_replication_slots WHERE active") == "2"
	}, time.Minute, timing.PollInterval, "both stream by their slots")

	s.write()
	s.stream(s.b, s.c)
	before := s.restartLSN(s.b, "c")
	s.check(s.a, s.b)
	reached := s.restartLSN(s.b, "c")
	require.True(t, s.before(before, reached), "%s has moved to %s", before, reached)

	s.c.Down(t, pg.Fast)
	end := s.restartLSN(s.a, "c")
	s.write()
	s.stream(s.b)
	s.check(s.a, s.b)
	s.b.SQL(t, "CHECKPOINT")
	require.False(t, s.before(end, s.restartLSN(s.b, "c")), "b keeps what c has not received, from %s", end)
	require.True(t, s.before(end, s.restartLSN(s.b, "a")), "and of a only what that needs")

	s.a.Down(t, pg.Fast)
	s.b.Promoted(t)
	s.c.Configure(t, "primary_conninfo = 'host="+s.b.Conf.Host+" port=5432 user=postgres application_name=c'\n")
	require.NoError(t, s.c.Server.StartStandby(t.Context()))
	s.a = s.b
	s.write()
	s.stream(s.c)
	require.Contains(t, s.slots(s.b), "pgsqlms_a", "a is merely down")

	s.c.Down(t, pg.Fast)
	s.cluster.Configuration.NodeNames = []string{"a", "b"}
	s.check(s.b)
	require.Equal(t, "by_hand pgsqlms_a", s.slots(s.b))

	var err error
	s.cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
		<resources><primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></resources>
		<constraints>` + crm.Join("pgsqld", "b").XML + `</constraints></configuration></cib>`)
	require.NoError(t, err)
	s.check(s.b)
	require.Equal(t, "by_hand", s.slots(s.b), "a is removed, and still a node of Pacemaker")
}

// Without a limit PostgreSQL would keep WAL until the disk is full.
func TestRealNoSlotsWithoutALimit(t *testing.T) {
	s := newSlotCluster(t, "")
	if !s.a.Before13(t) {
		s.a.Configure(t, "max_slot_wal_keep_size = -1\n")
		s.b.Configure(t, "max_slot_wal_keep_size = -1\n")
	}
	s.check(s.a, s.b)
	require.Empty(t, s.slots(s.a)+s.slots(s.b))
	require.Empty(t, s.b.SQL(t, "SHOW primary_slot_name"))
	if s.a.Before13(t) {
		return // there is no limit to set
	}
	s.a.Configure(t, "max_slot_wal_keep_size = '1GB'\n")
	s.a.SQL(t, "SELECT pg_reload_conf()")
	s.check(s.a, s.b)
	require.Equal(t, "pgsqlms_b pgsqlms_c", s.slots(s.a))
	require.Empty(t, s.slots(s.b))

	require.Eventually(t, func() bool {
		return s.a.SQL(t, "SELECT active FROM pg_replication_slots WHERE slot_name = 'pgsqlms_b'") == "t"
	}, time.Minute, timing.PollInterval)
	s.a.Configure(t, "max_slot_wal_keep_size = -1\n")
	s.a.SQL(t, "SELECT pg_reload_conf()")
	s.a.AwaitSQL(t, "SHOW max_slot_wal_keep_size", "-1")
	s.check(s.a)
	require.Equal(t, "pgsqlms_b", s.slots(s.a), "a slot that is in use keeps little")
}

// A standby still streams if the primary lacks its slot. A primary_slot_name set by the administrator is left alone,
// and the node's own slot advances with what it receives.
func TestRealStandbyLeavesASlotThatKeepsItFromStreaming(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	s.check(s.a, s.b)
	require.Equal(t, "pgsqlms_b", s.b.SQL(t, "SHOW primary_slot_name"))
	s.b.Down(t, pg.Fast)
	s.a.SQL(t, "SELECT pg_drop_replication_slot('pgsqlms_b')")
	require.NoError(t, s.b.Server.StartStandby(t.Context()))
	s.cluster.ScoreOf["c"] = 1001       // a monitor asks the primary only if some node has a score
	require.Eventually(t, func() bool { // each attempt has a short timeout
		_, err := s.b.Standby.Monitor(t.Context(), query.Status{InRecovery: true})
		return err == nil && s.b.SQL(t, "SHOW primary_slot_name") == ""
	}, time.Minute, timing.PollInterval)
	s.stream(s.b)
	s.check(s.a, s.b)
	require.Equal(t, "pgsqlms_b", s.b.SQL(t, "SHOW primary_slot_name"))

	s.a.SQL(t, "SELECT pg_create_physical_replication_slot('mine')")
	s.c.SQL(t, "ALTER SYSTEM SET primary_slot_name = 'mine'")
	s.c.SQL(t, "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool {
		return s.a.SQL(t, "SELECT active FROM pg_replication_slots WHERE slot_name = 'mine'") == "t"
	}, time.Minute, timing.PollInterval)
	before := s.restartLSN(s.a, "c")
	s.write()
	s.stream(s.c)
	s.check(s.a, s.c)
	require.Equal(t, "mine", s.c.SQL(t, "SHOW primary_slot_name"))
	require.True(t, s.before(before, s.restartLSN(s.a, "c")))
}

// With hot_standby_feedback a slot keeps dead rows for its standby. They are not needed while it is away. A standby's
// slots keep none, because it would make its primary keep them.
func TestRealUnusedSlotsKeepNoRows(t *testing.T) {
	s := newSlotCluster(t,
		"max_slot_wal_keep_size = '1GB'\nhot_standby_feedback = on\nwal_receiver_status_interval = 1\n")
	s.check(s.a, s.b, s.c)
	keepRows := func() string { return s.a.SQL(t, "SELECT count(xmin) FROM pg_replication_slots") }
	require.Eventually(t, func() bool { return keepRows() == "2" }, time.Minute, timing.PollInterval)
	s.c.Down(t, pg.Fast)
	s.a.AwaitSQL(t, "SELECT count(*) FROM pg_replication_slots WHERE active", "1")
	before := s.restartLSN(s.a, "c")
	s.check(s.a)
	require.Equal(t, "1", keepRows())
	require.Equal(t, before, s.restartLSN(s.a, "c"))

	s.a.Down(t, pg.Fast)
	s.b.Promoted(t)
	require.NoError(t, s.a.Server.StartStandby(t.Context()))
	require.Equal(t, "1", keepRows())
	s.check(s.a)
	require.Equal(t, "0", keepRows())
	require.Contains(t, s.slots(s.a), "pgsqlms_b pgsqlms_c")
}

const ofC = " FROM pg_replication_slots WHERE slot_name = 'pgsqlms_c'"

// Only the primary keeps catalog rows for a standby that is away. On any other node that would never end.
func TestRealCatalogRowsAreKeptForAStandbyThatIsAway(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	s.check(s.a, s.b)
	xid, err := strconv.ParseUint(s.a.SQL(t, "SELECT txid_current()"), 10, 64)
	require.NoError(t, err)
	s.write()
	s.stream(s.b, s.c)
	keeps := func(i agenttest.RealInstance) bool {
		// like the feedback of a standby with a logical slot
		require.NoError(t, i.DB.ReleaseXmin(t.Context(), "pgsqlms_c", xid))
		require.NotEmpty(t, i.SQL(t, "SELECT catalog_xmin"+ofC))
		s.check(i)
		return i.SQL(t, "SELECT catalog_xmin"+ofC) != ""
	}
	require.False(t, keeps(s.b), "a standby")
	require.False(t, keeps(s.a), "c streams, and not by its slot")
	s.c.Down(t, pg.Fast)
	s.a.AwaitSQL(s.t, "SELECT count(*) FROM pg_stat_replication", "1")
	require.True(t, keeps(s.a))
}

// A VACUUM of the catalogs on the primary would invalidate it.
func TestRealLogicalSlotOfAStandbySurvivesItsRestart(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\nwal_level = logical\nhot_standby_feedback = "+
		"on\nwal_receiver_status_interval = 1\n")
	s.a.Since(t, 16, "a standby has logical slots")
	s.check(s.a, s.c)
	s.a.AwaitSQL(s.t, "SELECT active"+ofC, "t")
	made := make(chan struct{})
	go func() {
		defer close(made)
		s.c.SQL(t, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')")
	}()
	require.Eventually(t, func() bool {
		return s.a.SQL(t, "SELECT pg_log_standby_snapshot()") != "" &&
			s.c.SQL(t, "SELECT count(confirmed_flush_lsn) FROM pg_replication_slots") == "1"
	}, time.Minute, timing.PollInterval)
	<-made
	s.a.AwaitSQL(s.t, "SELECT xmin IS NOT NULL AND catalog_xmin IS NOT NULL"+ofC, "t")

	s.c.Down(t, pg.Fast)
	s.a.AwaitSQL(s.t, "SELECT active"+ofC, "f")
	s.check(s.a)
	require.Empty(t, s.a.SQL(t, "SELECT xmin"+ofC))
	s.a.SQL(t, "CREATE TABLE dropped ()")
	// a row that dies in its own transaction conflicts with nothing
	s.a.SQL(t, "DROP TABLE dropped")
	s.a.AwaitSQL(s.t, "SELECT count(*) FROM pg_stat_replication WHERE age(backend_xmin) > 0", "0") // b holds nothing back
	s.a.SQL(t, "VACUUM pg_class")
	require.NoError(t, s.c.Server.StartStandby(t.Context()))
	s.write()
	s.stream(s.c)
	require.Equal(t, "f", s.c.SQL(t, "SELECT conflicting FROM pg_replication_slots WHERE slot_name = 'cdc'"))
}

// A standby was away beyond the limit, and got its WAL elsewhere. PostgreSQL 16 and 17 let it stream through its
// invalidated slot.
func TestRealInvalidatedSlotIsRecreated(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '32MB'\nmax_wal_size = '32MB'\nmin_wal_size = '32MB'\n")
	s.check(s.a, s.c)
	s.a.AwaitSQL(s.t, "SELECT active"+ofC, "t")
	s.b.Configure(t, "wal_keep_size = '1GB'\n")
	s.b.SQL(t, "SELECT pg_reload_conf()")
	s.c.Down(t, pg.Fast)
	for range 6 { // b stays within the limit
		s.a.SQL(t, "CREATE TABLE written (); DROP TABLE written; SELECT pg_switch_wal()")
		s.stream(s.b)
	}
	s.a.SQL(t, "CHECKPOINT")
	s.a.AwaitSQL(s.t, "SELECT wal_status"+ofC, "lost")
	s.stream(s.b)
	s.c.Configure(t, "restore_command = 'cp "+s.b.Conf.DataDir+"/pg_wal/%f %p'\n")
	require.NoError(t, s.c.Server.StartStandby(t.Context()))
	if major, _ := s.a.DB.Version(); major >= query.SlotRefusedMajor {
		s.check(s.a, s.c)
	}
	s.stream(s.c)
	if s.a.SQL(t, "SELECT active AND wal_status = 'unreserved'"+ofC) == "t" {
		checkup, err := s.a.DB.Checkup(t.Context())
		require.NoError(t, err)
		require.True(t, checkup.Slots[1].Lost(), "pgsqlms check sees it: %+v", checkup.Slots)
	}

	require.Eventually(t, func() bool {
		s.a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
		s.check(s.a, s.c)
		return s.a.SQL(t, "SELECT active AND wal_status = 'reserved'"+ofC) == "t"
	}, 30*time.Second, timing.PollInterval)
	s.c.Down(t, pg.Fast)
	s.a.AwaitSQL(s.t, "SELECT active"+ofC, "f")
	require.Equal(t, "reserved", s.a.SQL(t, "SELECT wal_status"+ofC))
}

// A standby that has reported no position yet gets its slot without the usual pause between two checks.
func TestRealArrivingStandbyIsCheckedSoon(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	s.a.Remember(func(m *assembly.ActionState) { m.Ready = []string{"b", "c"} })
	status, err := s.a.Server.Status(t.Context())
	require.NoError(t, err)
	status.Standbys[0].Flush = nil
	require.NoError(t, s.a.Slots.CheckNow(t.Context(), status))
	require.True(t, s.a.Remembered().SlotsCheckSoon)
	s.check(s.a)
	require.False(t, s.a.Remembered().SlotsCheckSoon)
}
