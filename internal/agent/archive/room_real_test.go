//go:build realpg

package archive_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/wal"
)

// fill moves pg_wal of a stopped instance to a volume that has no byte left.
func fill(t *testing.T, a agenttest.RealInstance) {
	t.Helper()
	log, aside := inWAL(a, ""), filepath.Join(a.Conf.Host, "wal")
	require.NoError(t, os.Rename(log, aside))
	require.NoError(t, os.Mkdir(log, 0o700))
	require.NoError(t, syscall.Mount("tmpfs", log, "tmpfs", 0, "size=1g"))
	t.Cleanup(func() { _ = syscall.Unmount(log, syscall.MNT_DETACH) })
	out, err := exec.CommandContext(t.Context(), "cp", "-a", "--sparse=never", aside+"/.", log).CombinedOutput()
	require.NoError(t, err, "%s", out)
	space, err := a.DB.WALSpace(t.Context())
	require.NoError(t, err)
	require.NoError(t, syscall.Mount("", log, "", syscall.MS_REMOUNT, fmt.Sprintf("size=%d", space.Size-space.Free)))
}

// historyOf returns the history of a running primary.
func historyOf(t *testing.T, a agenttest.RealInstance) wal.History {
	t.Helper()
	status, err := a.Server.Status(t.Context())
	require.NoError(t, err)
	h, err := a.Server.History(status.Current.Timeline)
	require.NoError(t, err)
	return h
}

// record has the record name a node, whose commits wait for one other. Both instances of a pair run as the node b.
func (p *pair) record(node, standby string, h wal.History, isPromoted bool) {
	rule := election.Rule{Need: 1, Of: []string{standby, "c"}}
	p.cluster.Record = (*election.Record)(nil).Promoted(node, h, rule).String()
	p.cluster.ClusterState = crm.State{Quorum: true}
	if isPromoted {
		p.cluster.ClusterState.Instances = []crm.Instance{{Resource: "pgsqld", Node: node, Role: crm.RolePromoted}}
	}
}

func (p *pair) requireInWAL(a agenttest.RealInstance, names []string, are bool) {
	p.t.Helper()
	for _, name := range names {
		_, err := os.Stat(inWAL(a, name))
		require.Equal(p.t, are, err == nil, name)
	}
}

// The old primary has the only copies, and has gone on past the fork. The archive cannot be asked what it has.
func TestRealAFullFormerPrimaryArchivesWithoutAServer(t *testing.T) {
	p := newPair(t, false)
	owed := p.outage()
	old := p.primary
	p.write(1)
	p.standby.Configure(t, "primary_conninfo = ''\n")
	require.NoError(t, p.standby.DB.Reload(t.Context()))
	p.standby.AwaitSQL(t, "SELECT count(*) FROM pg_stat_wal_receiver", "0")
	old.SQL(t, "CREATE TABLE diverged ()")
	diverged := old.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	old.Configure(t, "restore_command = ''\nmax_wal_size = 2MB\n")
	p.changeRoles()
	require.Len(t, p.gaps(), 1)
	p.record("a", "b", historyOf(t, p.primary), true)
	fill(t, old)

	require.ErrorContains(t, old.Archive.FreeWAL(t.Context()), "archive_command has failed")
	p.requireInWAL(old, owed, true)

	p.archiveReturns()
	monitor(t, p.primary)
	_, err := old.Archive.ArchiveKept(t.Context())
	require.NoError(t, err)
	p.requireArchived(owed)
	require.Empty(t, p.gaps())
	p.requireInWAL(old, owed[:3], false)
	require.NoFileExists(t, filepath.Join(p.archive, diverged))
	p.requireInWAL(old, owed[3:], true) // pg_rewind may read it
}

// The new primary has archived the same segments, and the archive refuses them. There is no room to fetch one.
func TestRealAFullFormerPrimaryRemovesWhatItsSuccessorHasArchived(t *testing.T) {
	p := newPair(t, true)
	owed := p.outage()
	old := p.primary
	p.changeRoles()
	require.Empty(t, p.gaps())
	p.record("a", "b", historyOf(t, p.primary), true)
	fill(t, old)

	require.NoError(t, os.Rename(p.archive+".away", p.archive))
	require.ErrorContains(t, old.Archive.FreeWAL(t.Context()), "the primary has yet to archive")
	require.NoError(t, os.Rename(p.archive, p.archive+".away"))
	p.requireInWAL(old, owed, true)

	p.archiveReturns()
	monitor(t, p.primary)
	require.NoError(t, old.Archive.FreeWAL(t.Context()))
	p.requireInWAL(old, owed, false)
	require.NoError(t, old.Server.StartStandby(t.Context()))
	p.write(1)
}

func TestRealFullNodesMakeRoomWithoutAPrimary(t *testing.T) {
	p := newPair(t, true)
	owed := p.outage()
	h := historyOf(t, p.primary)
	p.primary.Down(t, pg.Immediate)
	p.standby.Down(t, pg.Fast)
	fill(t, p.primary)
	fill(t, p.standby)
	require.NoError(t, p.standby.DB.MarkWALFiles(owed[2:], datadir.Unmarked)) // as a promotion does before it fails

	p.record("a", "b", h, false)
	require.ErrorContains(t, p.standby.Archive.FreeWAL(t.Context()), "archive_command has failed")
	p.requireInWAL(p.standby, owed, true)

	// The last primary archives nothing until a standby has voted with all that is marked as ready.
	require.NoError(t, os.Rename(p.archive+".away", p.archive))
	p.record("b", "a", h, false)
	voted, err := wal.ParseSegmentFile(owed[1], 1<<20)
	require.NoError(t, err)
	p.cluster.Attributes["a lsn_location-pgsqld"] = voted.String()
	require.ErrorContains(t, p.primary.Archive.FreeWAL(t.Context()), "too few standbys")
	p.requireInWAL(p.primary, owed, true)
	require.NoFileExists(t, filepath.Join(p.archive, owed[0]))

	// No gap is noted for what the standby has removed, although the archive cannot be asked.
	p.record("a", "b", h, false)
	require.NoError(t, p.standby.Archive.FreeWAL(t.Context()))
	p.requireArchived(owed)
	p.requireInWAL(p.standby, owed, false)
	p.standby.Configure(t, "restore_command = ''\n")
	require.NoError(t, p.standby.Server.StartStandby(t.Context()))
	p.promote(p.standby)
	require.Empty(t, p.gaps())
	require.NoError(t, <-p.backfilled)
}

func TestRealARewindGetsRoomButTheUsersSlotKeepsItsWAL(t *testing.T) {
	t.Run("logical", func(t *testing.T) { makeRoomBeside(t, "pg_create_logical_replication_slot('users', 'pgoutput')") })
	t.Run("physical", func(t *testing.T) { makeRoomBeside(t, "pg_create_physical_replication_slot('barman', true)") })
}

func makeRoomBeside(t *testing.T, createSlot string) {
	t.Helper()
	a := agenttest.RealAgent(t, "wal_level = logical\nwal_keep_size = '1GB'\n")
	a.Promoted(t)
	segment := func() string {
		a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
		return a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	}
	a.SQL(t, "SELECT pg_create_physical_replication_slot('pgsqlms_n2', true)")
	spare := segment()
	a.SQL(t, "CHECKPOINT") // a physical slot begins there
	a.SQL(t, "SELECT "+createSlot)
	needed := segment()
	h := historyOf(t, a)
	a.Down(t, pg.Fast)
	fill(t, a)

	work, err := newdata.Of(pg.New(a.Conf.Instance())).Lock()
	require.NoError(t, err)
	defer work.Close()
	require.NoError(t, work.MakeRoom(t.Context(), datadir.ClusterWAL{History: h}))
	require.NoFileExists(t, inWAL(a, spare))
	require.FileExists(t, inWAL(a, needed))
	require.ErrorIs(t, a.Archive.FreeWAL(t.Context()), newdata.ErrRejoining)
}
