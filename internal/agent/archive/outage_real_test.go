//go:build realpg

package archive_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// pair is a primary and its standby that keep no WAL by wal_keep_size, with an archive that refuses copies.
type pair struct {
	t                *testing.T
	primary, standby agenttest.RealInstance
	cluster          *agenttest.FakeCluster
	archive          string
	backfilled       <-chan error
}

func newPair(t *testing.T, slots bool) *pair {
	t.Helper()
	a := newArchivingInstance(t)
	a.Since(t, 13, "max_slot_wal_keep_size")
	p := &pair{t: t, primary: a, cluster: a.Cluster.(*agenttest.FakeCluster), archive: filepath.Join(a.Conf.Host, "archive")}
	p.cluster.Configuration.Quorum = true
	require.NoError(t, os.Mkdir(p.archive, 0o777))
	require.NoError(t, os.Chmod(p.archive, 0o777))
	a.Configure(t, "wal_keep_size = 0\nmax_slot_wal_keep_size = '1GB'\nwal_retrieve_retry_interval = '100ms'\n"+
		"archive_command = 'test ! -f "+p.archive+"/%f && cp %p "+p.archive+"/%f'\n"+
		"restore_command = 'cp "+p.archive+"/%f %p'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Down(t, pg.Fast)
	p.standby = a.Copied(t)
	p.standby.Cluster = p.cluster
	p.standby.Assemble()
	p.standby.UseInstance()
	for _, one := range [][2]agenttest.RealInstance{{a, p.standby}, {p.standby, a}} {
		one[0].Conf.Slots = slots
		one[0].Configure(t, "primary_conninfo = 'host="+one[1].Conf.Host+" port=5432 user=postgres'\n")
	}
	require.NoError(t, a.Server.StartStandby(t.Context()))
	p.promote(a)
	require.NoError(t, <-p.backfilled)
	require.NoError(t, p.standby.Server.StartStandby(t.Context()))
	p.write(1)
	archivesAll(a, t)
	p.monitors()
	return p
}

// promote returns when the marks are reviewed. The backfill goes on until the archive has taken the files.
func (p *pair) promote(a agenttest.RealInstance) {
	p.t.Helper()
	a.Req.Request = agenttest.RecurringMonitor()
	a.Promoted(p.t)
	status, err := a.Server.Status(p.t.Context())
	require.NoError(p.t, err)
	p.backfilled = startBackfill(p.t.Context(), a)
	require.Eventually(p.t, func() bool {
		end, err := a.DB.ArchiveEnd()
		return err == nil && end.Timeline == status.Current.Timeline
	}, time.Minute, timing.PollInterval)
}

// write fills so many segments, and waits until the standby has replayed each.
func (p *pair) write(segments int) (names []string) {
	p.t.Helper()
	for range segments {
		p.primary.SQL(p.t, "CREATE TABLE written (); DROP TABLE written")
		names = append(names, p.primary.SQL(p.t, "SELECT pg_walfile_name(pg_switch_wal())"))
		p.primary.SQL(p.t, "CREATE TABLE written (); DROP TABLE written")
		p.awaitStandby()
	}
	return names
}

func (p *pair) awaitStandby() {
	p.t.Helper()
	end := p.primary.SQL(p.t, "SELECT pg_current_wal_flush_lsn()")
	p.standby.AwaitSQL(p.t, "SELECT pg_last_wal_replay_lsn() >= '"+end+"' AND EXISTS "+
		"(SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')", "t")
}

// age has both remove what they do not keep.
func (p *pair) age() {
	p.t.Helper()
	p.primary.SQL(p.t, "CHECKPOINT")
	p.awaitStandby()
	p.standby.SQL(p.t, "CHECKPOINT")
}

// monitors runs the upkeep of both, and the process that it starts.
func (p *pair) monitors() {
	p.t.Helper()
	for _, a := range []agenttest.RealInstance{p.primary, p.standby} {
		monitor(p.t, a)
		_, err := a.Archive.ArchiveKept(p.t.Context())
		require.NoError(p.t, err)
	}
}

func monitor(t *testing.T, a agenttest.RealInstance) {
	t.Helper()
	a.Req.Request = agenttest.RecurringMonitor()
	a.Remember(func(m *assembly.ActionState) {
		m.ArchiveCheckedAt, m.ArchiveCheckSoon, m.Nodes = time.Time{}, true, []string{"a", "b"}
	})
	status, err := a.Server.Status(t.Context())
	require.NoError(t, err)
	a.Archive.Monitor(t.Context(), status)
}

// outage takes the archive away, and returns the segments that the primary writes meanwhile.
func (p *pair) outage() []string {
	p.t.Helper()
	require.NoError(p.t, os.Rename(p.archive, p.archive+".away"))
	names := p.write(4)
	p.monitors()
	p.age()
	return names
}

func (p *pair) archiveReturns() {
	p.t.Helper()
	require.NoError(p.t, os.Rename(p.archive+".away", p.archive))
	require.NoError(p.t, <-p.backfilled)
	require.NoError(p.t, <-startBackfill(p.t.Context(), p.primary)) // as a monitor would
	archivesAll(p.primary, p.t)
}

// changeRoles has the standby promoted after all nodes have lost their attributes. The old primary stays down.
func (p *pair) changeRoles() {
	p.t.Helper()
	p.primary.Down(p.t, pg.Fast)
	clear(p.cluster.Attributes)
	p.primary, p.standby = p.standby, p.primary
	p.promote(p.primary)
}

func (p *pair) gaps() []crm.ArchiveGap { return p.cluster.Configuration.ArchiveGaps("pgsqld") }

func (p *pair) requireArchived(names []string) {
	p.t.Helper()
	for _, name := range names {
		require.FileExists(p.t, filepath.Join(p.archive, name))
	}
}

func inWAL(a agenttest.RealInstance, name string) string {
	return filepath.Join(a.Conf.DataDir, "pg_wal", name)
}

const countArchiveSlots = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = '" + query.ArchiveSlot + "'"

// The primary's disk is lost during the outage. The standby has kept every file, and lets it go once it is archived.
func TestRealAStandbyKeepsWhatIsNotArchived(t *testing.T) {
	p := newPair(t, true)
	archived := p.write(2)
	archivesAll(p.primary, t)
	p.monitors()
	owed := p.outage()
	require.NoFileExists(t, inWAL(p.standby, archived[0]))
	require.FileExists(t, inWAL(p.standby, owed[0]))

	r, err := p.primary.DB.Report(t.Context())
	require.NoError(t, err)
	backlog, err := r.Backlog.Get()
	require.NoError(t, err)
	require.Equal(t, owed[0], backlog.Oldest)
	r, err = p.standby.DB.Report(t.Context())
	require.NoError(t, err)
	require.True(t, r.Slots[0].Keeps(backlog.OldestEnd), "the commands can see that")

	written := time.Now().Add(-time.Hour)
	require.NoError(t, os.Chtimes(inWAL(p.standby, owed[0]), written, written))
	p.changeRoles()
	monitor(t, p.primary)
	require.Equal(t, "0", p.primary.SQL(t, countArchiveSlots), "a primary needs none")
	p.primary.SQL(t, "CHECKPOINT")
	r, err = p.primary.DB.Report(t.Context())
	require.NoError(t, err)
	backlog, _ = r.Backlog.Get()
	require.GreaterOrEqual(t, backlog.Age, time.Hour, "the change of primary does not restart that time")

	p.primary.SQL(t, "CREATE TABLE last ()")
	last := p.primary.SegmentNow(t)
	p.archiveReturns()
	p.requireArchived(append(owed, last))
	require.Empty(t, p.gaps())
}

// No slot has kept the files. The old primary keeps them through its restartpoints, and closes the gap.
func TestRealAFormerPrimaryArchivesWhatItsSuccessorLacks(t *testing.T) {
	p := newPair(t, false)
	owed := p.outage()
	want, err := os.ReadFile(inWAL(p.primary, owed[0]))
	require.NoError(t, err)
	p.changeRoles()
	require.Len(t, p.gaps(), 1)
	require.Equal(t, owed[0], p.gaps()[0].From)

	require.NoError(t, p.standby.Server.StartStandby(t.Context()))
	for range 3 { // a recycled file would be written to again
		p.write(4)
		p.age()
		p.monitors()
	}
	require.NoFileExists(t, inWAL(p.standby, owed[0]))
	require.Len(t, p.gaps(), 1, "the archive is still away")

	p.archiveReturns()
	p.monitors()
	p.requireArchived(owed)
	got, err := os.ReadFile(filepath.Join(p.archive, owed[0]))
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Empty(t, p.gaps())

	p.monitors()
	p.monitors()
	require.NoDirExists(t, inWAL(p.standby, datadir.KeptWALDir))
	p.standby.AwaitSQL(t, "SHOW wal_recycle", "on")
}

// The gap was closed by hand, and archive_command fails only on the old primary. It has the only copies, in the
// directory that a rejoin leaves.
func TestRealAFailureRemovesNoKeptSegment(t *testing.T) {
	p := newPair(t, false)
	owed := p.outage()
	p.changeRoles()
	require.NoError(t, p.cluster.SetArchiveGap(t.Context(), "pgsqld", crm.ArchiveGap{FoundOn: p.gaps()[0].FoundOn}))
	command := p.primary.SQL(t, "SHOW archive_command")
	p.standby.Configure(t, "archive_command = 'false'\n")
	require.NoError(t, p.standby.Server.StartStandby(t.Context()))
	beside := p.standby.Conf.DataDir + datadir.KeptWALSuffix
	require.NoError(t, os.Rename(inWAL(p.standby, datadir.KeptWALDir), beside))
	p.write(1)
	p.archiveReturns()
	p.monitors()
	require.FileExists(t, filepath.Join(beside, owed[0]))
	require.NoFileExists(t, filepath.Join(p.archive, owed[0]))

	asPgBackRest := "test -f ./$(dirname %p)/archive_status/%f.ready && " // with archive-async
	p.standby.Configure(t, "archive_command = '"+asPgBackRest+command+"'\n")
	p.monitors()
	p.requireArchived(owed)
	require.NoDirExists(t, beside)
}

// The standby has the only copies of a gap's segments, and its slot reaches the limit.
func TestRealAStandbyKeepsAGapBeyondItsSlot(t *testing.T) {
	p := newPair(t, true)
	owed := p.outage()
	p.primary.Down(t, pg.Fast)
	for _, name := range owed {
		require.NoError(t, os.Remove(inWAL(p.primary, name)))
		require.NoError(t, p.primary.DB.MarkWALFile(name, datadir.Unmarked))
	}
	require.NoError(t, p.primary.Server.StartStandby(t.Context()))
	p.promote(p.primary)
	require.Len(t, p.gaps(), 1)
	p.write(1)
	p.monitors()

	p.standby.Configure(t, "max_slot_wal_keep_size = '1MB'\n")
	require.NoError(t, p.standby.DB.Reload(t.Context()))
	p.write(2)
	p.age()
	require.NoFileExists(t, inWAL(p.standby, owed[0]))
	p.archiveReturns()
	p.monitors()
	p.requireArchived(owed)
	require.Empty(t, p.gaps())
}

// The old primary was started by hand.
func TestRealAMonitorKeepsWhatTheStartHasNot(t *testing.T) {
	p := newPair(t, false)
	owed := p.outage()
	p.changeRoles()
	require.NoError(t, p.standby.DB.SetStandby(t.Context()))
	p.standby.Run(t, "pg_ctl", "start", "-D", p.standby.Conf.DataDir, "-l", p.standby.Conf.LogPath)
	p.write(1)
	p.monitors()
	require.FileExists(t, inWAL(p.standby, datadir.KeptWALDir+"/"+owed[0]))
	p.standby.AwaitSQL(t, "SHOW wal_recycle", "off")
	p.archiveReturns()
}

// An action has linked the segments, and has ended before its reload.
func TestRealAMonitorPausesTheRecyclingOfKeptSegments(t *testing.T) {
	p := newPair(t, false)
	p.outage()
	p.changeRoles()
	require.NoError(t, p.standby.DB.SetStandby(t.Context()))
	p.standby.Run(t, "pg_ctl", "start", "-D", p.standby.Conf.DataDir, "-l", p.standby.Conf.LogPath)
	_, err := p.standby.DB.KeepUnarchived(t.Context())
	require.NoError(t, err)
	require.Equal(t, "on", p.standby.SQL(t, "SHOW wal_recycle"))
	p.monitors()
	p.standby.AwaitSQL(t, "SHOW wal_recycle", "off")
}

// The standby has removed segments that were archived after the last monitor.
func TestRealNoGapIsNotedThatDoesNotExist(t *testing.T) {
	p := newPair(t, false)
	archived := p.write(3)
	archivesAll(p.primary, t)
	p.age()
	require.NoFileExists(t, inWAL(p.standby, archived[0]))
	p.changeRoles()
	require.NoError(t, <-p.backfilled)
	require.Empty(t, p.cluster.Configuration.Properties, "not even for a moment")
}

// The same while the archive is away, so that it cannot be asked. The marks of the crashed primary show what it has.
func TestRealAStoppedPrimaryPublishesWhatItHasArchived(t *testing.T) {
	p := newPair(t, false)
	archived := p.write(3)
	archivesAll(p.primary, t)
	p.age()
	require.NoError(t, os.Rename(p.archive, p.archive+".away"))
	p.write(1)
	p.primary.Down(t, pg.Immediate)
	p.standby.Down(t, pg.Fast)
	published := func(a agenttest.RealInstance) string {
		clear(p.cluster.Attributes)
		a.Archive.PublishStopped(t.Context())
		return p.cluster.Attributes["b archived-pgsqld"]
	}
	require.Equal(t, archived[2], published(p.primary))
	require.NotEmpty(t, published(p.standby))
	require.Less(t, published(p.standby), archived[0], "a standby's marks say nothing")
}

// The old primary never returns. Its gap stays although the archive works again, and ends with a backup.
func TestRealAGapStaysUntilALaterBackup(t *testing.T) {
	p := newPair(t, false)
	p.outage()
	p.changeRoles()
	p.archiveReturns()
	promotedAgain(p.primary, t)
	require.NoError(t, <-startBackfill(t.Context(), p.primary))
	archivesAll(p.primary, t)
	upkeep := func() {
		monitor(t, p.primary)
		_, err := p.primary.Archive.ArchiveKept(t.Context())
		require.NoError(t, err)
	}
	upkeep()
	require.Len(t, p.gaps(), 1)
	p.cluster.Configuration.Properties = nil
	upkeep()
	require.Len(t, p.gaps(), 1, "an older CIB has been pushed")

	joined := agenttest.NewRealAgent(t)
	from, err := p.primary.DB.ReadConninfo(t.Context(), "host="+p.primary.Conf.Host+" port=5432 user=postgres")
	require.NoError(t, err)
	data := newdata.Of(pg.New(joined.Conf.Instance()))
	require.NoError(t, data.Clone(t.Context(), newdata.Clone{From: from, Fast: true, Stall: time.Minute}))
	archivesAll(p.primary, t)
	upkeep()
	require.Len(t, p.gaps(), 1, "the copy for a new node is no backup")

	p.primary.Run(t, "pg_basebackup", "-D", filepath.Join(p.primary.Conf.Host, "backup"), "-c", "fast", "--no-sync")
	archivesAll(p.primary, t)
	upkeep()
	upkeep()
	require.Empty(t, p.gaps())
}

// A file that was recycled all the same, or is left from another cluster, would spoil the archive for good.
func TestRealOtherWALIsNotArchived(t *testing.T) {
	a, archive := archiving(t)
	a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
	name := a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	archivesAll(a, t)
	require.NoError(t, a.DB.(interface{ LinkSegments([]string) error }).LinkSegments([]string{name}))
	const other = "0000000200000000000000F0"
	require.NoError(t, os.Rename(inWAL(a, datadir.KeptWALDir+"/"+name), inWAL(a, datadir.KeptWALDir+"/"+other)))
	_, err := a.DB.ArchiveSegment(t.Context(), other, wal.History{Timeline: 2})
	require.ErrorIs(t, err, datadir.ErrOtherWAL)
	require.NoFileExists(t, filepath.Join(archive, other))
}

// The archiver sends every file that is marked as ready, and the cluster has left this node's timeline in the second.
func TestRealAnArchiverThatSendsAheadGetsNoDivergedWAL(t *testing.T) {
	p := newPair(t, false)
	owed := p.outage()
	p.primary.Down(t, pg.Fast)
	require.NoError(t, os.Rename(p.archive+".away", p.archive))
	p.primary.Configure(t, "archive_command = 'cd $(dirname %p) && for f in archive_status/*.ready; do "+
		"cp $(basename $f .ready) "+p.archive+"; done'\n")
	fork, err := wal.ParseSegmentFile(owed[1], 1<<20)
	require.NoError(t, err)
	h, err := p.primary.Server.History(fork.Timeline)
	require.NoError(t, err)

	taken, err := p.primary.DB.ArchiveSegment(t.Context(), owed[0], h.After(fork.Timeline+1, fork.LSN+100))
	require.NoError(t, err)
	require.True(t, taken)
	p.requireArchived(owed[:1])
	for _, name := range owed[1:] {
		require.NoFileExists(t, filepath.Join(p.archive, name))
	}
}

// Without an archive, nothing would advance the slot.
func TestRealTheSlotEndsWithTheArchive(t *testing.T) {
	p := newPair(t, true)
	require.Equal(t, "1", p.standby.SQL(t, countArchiveSlots))
	p.standby.Down(t, pg.Fast)
	p.standby.Configure(t, "archive_mode = off\n")
	require.NoError(t, p.standby.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		status, err := p.standby.Server.Status(t.Context())
		return err == nil && status.Streams()
	}, time.Minute, timing.PollInterval)
	monitor(t, p.standby)
	require.Equal(t, "0", p.standby.SQL(t, countArchiveSlots))
	end, err := p.standby.DB.ArchiveEnd()
	require.NoError(t, err)
	require.Zero(t, end)
}
