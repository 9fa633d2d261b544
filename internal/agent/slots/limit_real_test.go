//go:build realpg

package slots_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/store/recordfile"
)

func TestRealAMissingLimitIsSetUntilTheUserSetsOne(t *testing.T) {
	s := newSlotCluster(t, "")
	s.a.Since(t, 13, "max_slot_wal_keep_size")
	s.check(s.a)
	assert.Regexp(t, `^\d+MB$`, s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
	assert.Equal(t, "2", s.a.SQL(t, "SELECT count(*) FROM pg_replication_slots"))

	s.addToFile("max_slot_wal_keep_size = -1\n")
	s.check(s.a)
	s.a.AwaitSQL(s.t, "SHOW max_slot_wal_keep_size", "-1")
	s.check(s.a)
	assert.Equal(t, "-1", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
}

func TestRealTheLimitWaitsWhileAReloadWouldLockOut(t *testing.T) {
	s := newSlotCluster(t, "")
	s.a.Since(t, 13, "max_slot_wal_keep_size")
	s.a.Settings.State.Update(func(st *server.SettingsState) { st.RulesLockOut = true })
	s.check(s.a)
	assert.Equal(t, "-1", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
}

// addToFile appends lines to the primary's postgresql.conf.
func (s *slotCluster) addToFile(lines string) {
	s.t.Helper()
	f, err := os.OpenFile(filepath.Join(s.a.Conf.DataDir, "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(s.t, err)
	defer f.Close()
	_, err = f.WriteString(lines)
	require.NoError(s.t, err)
}

// smallDisk is an instance whose disk has so many megabytes for WAL, of which 128 are the reserve.
type smallDisk struct {
	system.Postgres
	megabytes *uint64
}

func (d smallDisk) WALSpace(ctx context.Context) (volumes.Space, error) {
	conn, err := d.Connect(ctx)
	if err != nil {
		return volumes.Space{}, err
	}
	defer conn.Close()
	use, err := conn.WALUse(ctx)
	size := *d.megabytes << 20
	return volumes.Space{Size: size, Free: size - min(size, use.Files)}, err
}

// withAbsentStandby returns a cluster whose primary has such a disk, and keeps 192 MB for c.
func withAbsentStandby(t *testing.T, megabytes *uint64, settings string) *slotCluster {
	s := newSlotCluster(t, "wal_level = logical\nmax_wal_size = 32MB\nmin_wal_size = 32MB\nfsync = off\n"+settings)
	s.a.Slots.DB = smallDisk{s.a.DB, megabytes}
	s.check(s.a)
	s.c.Down(t, pg.Fast)
	for range 4 {
		s.write()
	}
	s.stream(s.b)
	s.check(s.a)
	require.Equal(t, "pgsqlms_b pgsqlms_c", s.slots(s.a))
	return s
}

// monitor runs a primary's monitor, which checks the slots only if that is due.
func (s *slotCluster) monitor(i agenttest.RealInstance) {
	s.t.Helper()
	status, err := i.Server.Status(s.t.Context())
	require.NoError(s.t, err)
	i.Slots.MonitorPrimary(s.t.Context(), status)
}

func (s *slotCluster) awaitLittleWAL(i agenttest.RealInstance) {
	s.t.Helper()
	i.AwaitSQL(s.t, "SELECT sum(size) <= 64 * 1024 * 1024 FROM pg_ls_waldir()", "t")
}

func TestRealAnAbsentStandbyLosesItsSlotWhenTheTablesHaveGrown(t *testing.T) {
	megabytes := uint64(2176)
	s := withAbsentStandby(t, &megabytes, "")
	assert.Equal(t, "1025MB", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
	s.monitor(s.a)

	megabytes = 428
	s.monitor(s.a)
	assert.Equal(t, "pgsqlms_b", s.slots(s.a))
	s.a.AwaitSQL(s.t, "SHOW max_slot_wal_keep_size", "151MB")
	s.awaitLittleWAL(s.a)
}

func TestRealTheKeepSizeOfInitFollowsTheRoom(t *testing.T) {
	megabytes := uint64(2176)
	s := withAbsentStandby(t, &megabytes, "")
	s.addToFile("wal_keep_size = 1GB\n")
	s.a.SQL(t, "ALTER SYSTEM RESET wal_keep_size")
	s.a.SQL(t, "SELECT pg_reload_conf()")
	s.a.AwaitSQL(t, "SHOW wal_keep_size", "1GB")
	megabytes = 428
	s.check(s.a)
	assert.Equal(t, "1GB", s.a.SQL(t, "SHOW wal_keep_size"), "the user's value")

	s.a.Templates.Host = system.LocalHost("", []string{recordfile.DirVariable + "=" + t.TempDir()})
	written := blocks.Copy{DataDir: s.a.Conf.DataDir, Settings: []string{"wal_keep_size = '1GB'"}}
	path := s.a.Templates.Host.BlockCopy(s.a.Req.Instance)
	require.NoError(t, os.WriteFile(path, []byte(written.Encode()), 0o600))
	s.check(s.a)
	s.a.AwaitSQL(t, "SHOW wal_keep_size", "151MB")

	megabytes = 4096
	s.check(s.a)
	s.a.AwaitSQL(t, "SHOW wal_keep_size", "1GB")
}

func TestRealTheAgentsLimitEndsWithItsSlots(t *testing.T) {
	s := newSlotCluster(t, "")
	s.a.Since(t, 13, "max_slot_wal_keep_size")
	s.check(s.a)
	s.a.Slots.Conf.Slots = false
	check := func() {
		s.a.Slots.State.Update(func(st *slots.State) { st.SlotsCheckedAt = time.Time{} })
		s.monitor(s.a)
	}
	check()
	assert.Regexp(t, `^\d+MB$`, s.a.SQL(t, "SHOW max_slot_wal_keep_size"), "while it has slots")

	s.b.Down(t, pg.Fast)
	s.c.Down(t, pg.Fast)
	s.a.AwaitSQL(t, "SELECT count(*) FROM pg_replication_slots WHERE active", "0")
	s.a.SQL(t, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
	check()
	s.a.AwaitSQL(t, "SHOW max_slot_wal_keep_size", "-1")
}

func TestRealTheSlotForTheArchiveStaysUntilTheGapsAreKept(t *testing.T) {
	megabytes := uint64(2176)
	s := withAbsentStandby(t, &megabytes, "")
	s.a.SQL(t, "SELECT pg_copy_physical_replication_slot('pgsqlms_c', '"+query.ArchiveSlot+"')")
	megabytes = 428
	s.a.Slots.KeepGaps = func(context.Context) error { return context.DeadlineExceeded }
	s.check(s.a)
	assert.Contains(t, s.slots(s.a), query.ArchiveSlot)
	s.a.Slots.KeepGaps = s.a.Archive.KeepGaps
	s.check(s.a)
	assert.NotContains(t, s.slots(s.a), query.ArchiveSlot)
}

func TestRealTheUsersSlotLastsAsLongAsTheDiskHasRoom(t *testing.T) {
	megabytes := uint64(2176)
	s := withAbsentStandby(t, &megabytes, "")
	s.a.SQL(t, "SELECT pg_copy_physical_replication_slot('pgsqlms_c', 'barman')")
	const status = "SELECT wal_status FROM pg_replication_slots WHERE slot_name = 'barman'"

	megabytes = 428
	s.check(s.a)
	s.write()
	assert.Equal(t, "barman pgsqlms_b", s.slots(s.a), "the agent's slot goes first")
	assert.Equal(t, "extended", s.a.SQL(t, status))

	megabytes = 300
	s.check(s.a)
	s.a.SQL(t, "CHECKPOINT")
	s.a.AwaitSQL(t, status, query.SlotLost)
}

func TestRealTheUsersLimitStaysButFillsNoDisk(t *testing.T) {
	megabytes := uint64(428)
	s := withAbsentStandby(t, &megabytes, "max_slot_wal_keep_size = 100GB\n")
	megabytes = 280
	s.check(s.a)
	assert.Equal(t, "pgsqlms_b", s.slots(s.a))
	assert.Equal(t, "100GB", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
	s.awaitLittleWAL(s.a)
}

func TestRealAnEarlierLimitOfTheAgentMayBecomeTheUsers(t *testing.T) {
	s := newSlotCluster(t, "fsync = off\n")
	require.NoError(t, s.a.DB.MarkSetting(t.Context(), query.SlotLimitSetting, "900GB"))
	set := func() {
		s.a.SQL(t, "ALTER SYSTEM SET max_slot_wal_keep_size = '900GB'")
		s.a.SQL(t, "SELECT pg_reload_conf()")
		s.a.AwaitSQL(s.t, "SHOW max_slot_wal_keep_size", "900GB")
		s.check(s.a)
	}
	set()
	assert.Regexp(t, `^\d+MB$`, s.a.SQL(t, "SHOW max_slot_wal_keep_size"), "as after an upgrade")
	set()
	assert.Equal(t, "900GB", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
}

func TestRealTheIdleTimeoutDoesNotEndTheAgentsSlots(t *testing.T) {
	s := newSlotCluster(t, "fsync = off\n")
	s.a.Since(t, 18, "idle_replication_slot_timeout")
	s.a.SQL(t, "ALTER SYSTEM SET idle_replication_slot_timeout = 6")
	s.a.SQL(t, "SELECT pg_reload_conf()")
	s.a.AwaitSQL(s.t, "SHOW idle_replication_slot_timeout", "6s")
	s.monitor(s.a)
	s.c.Down(t, pg.Fast)
	s.a.SQL(t, "SELECT pg_create_physical_replication_slot('unused', true)")
	const lost = "SELECT slot_name FROM pg_replication_slots WHERE wal_status = 'lost'"
	require.Eventually(t, func() bool {
		s.monitor(s.a)
		s.a.SQL(t, "CHECKPOINT")
		return s.a.SQL(t, lost) != ""
	}, time.Minute, timing.PollInterval)
	assert.Equal(t, "unused", s.a.SQL(t, lost))
	assert.Equal(t, "pgsqlms_b pgsqlms_c unused", s.slots(s.a))
}
