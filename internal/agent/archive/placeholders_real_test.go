//go:build realpg

package archive_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// skipping is a primary on timeline 2 with an archive, which is about to skip 3 and 4.
type skipping struct {
	agenttest.RealInstance
	archive string
	backup  agenttest.RealInstance // from timeline 2
}

// newSkipping returns that instance as a standby. With overwrites, its archive replaces files that it has, as
// pgBackRest does with history files. Every name that archive_command is called for is added to the file "offered"
// there, and the file "hold" makes it fail.
func newSkipping(t *testing.T, overwrites bool) skipping {
	t.Helper()
	a, archive := archiving(t)
	a.Down(t, pg.Fast)
	s := skipping{a, archive, a.Copied(t)}
	command := "echo %f >>$a/offered && test ! -e $a/hold && test ! -f $a/%f && cp %p $a/%f"
	if overwrites {
		command = strings.Replace(command, " && test ! -f $a/%f", "", 1)
	}
	a.Configure(t, "archive_command = '"+strings.ReplaceAll(command, "$a", archive)+"'\n")
	a.Cluster.(*agenttest.FakeCluster).Attributes["b archived-pgsqld"] = "000000020000FFFF00000000" // all of timeline 2
	require.NoError(t, a.Server.StartStandby(t.Context()))
	return s
}

func (s skipping) promote(t *testing.T) {
	t.Helper()
	require.NoError(t, s.DB.SkipTimeline(t.Context(), 3))
	require.NoError(t, s.DB.SkipTimeline(t.Context(), 4))
	s.Promoted(t)
	s.SQL(t, "CREATE TABLE early ()")
}

func (s skipping) promoteAgain(t *testing.T) {
	t.Helper()
	promotedAgain(s.RealInstance, t)
	s.Cluster.(*agenttest.FakeCluster).Attributes["b archived-pgsqld"] = "000000050000FFFF00000000"
}

func (s skipping) backfill(t *testing.T) {
	t.Helper()
	_, err := s.Archive.Backfill(t.Context())
	require.NoError(t, err)
}

func (s skipping) inWAL(t wal.Timeline) string {
	return filepath.Join(s.Conf.DataDir, "pg_wal", t.HistoryFile())
}

func (s skipping) archived(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(s.archive, name))
	require.NoError(t, err)
	return string(text)
}

// offered returns the history files for which archive_command was called, in that order.
func (s skipping) offered(t *testing.T) (names []string) {
	t.Helper()
	for name := range strings.FieldsSeq(s.archived(t, "offered")) {
		if strings.HasSuffix(name, ".history") {
			names = append(names, name)
		}
	}
	return names
}

// restored starts a copy of the backup with a signal file and settings, and no target timeline.
func (s skipping) restored(t *testing.T, signal, settings string) agenttest.RealInstance {
	t.Helper()
	b := s.backup.Copied(t)
	b.Configure(t, "archive_mode = off\nwal_retrieve_retry_interval = '100ms'\nrestore_command = 'cp "+s.archive+
		"/%f %p'\n"+settings)
	require.NoError(t, os.WriteFile(filepath.Join(b.Conf.DataDir, signal), nil, 0o644))
	b.Run(t, "pg_ctl", "start", "-w", "-D", b.Conf.DataDir, "-o", "-k "+b.Conf.Host, "-l",
		filepath.Join(b.Conf.DataDir, "restore.log"))
	return b
}

func requireAnswer(t *testing.T, i agenttest.RealInstance, query, want string) {
	t.Helper()
	require.Eventually(t, func() bool {
		return i.SQL(t, query) == want
	}, time.Minute, timing.PollInterval, "%s, expected %s", query, want)
}

const tablesAndRole = "SELECT concat_ws(' ', to_regclass('early'), to_regclass('late'), pg_is_in_recovery())"

func TestRealRestoreGetsPastSkippedTimelines(t *testing.T) {
	s := newSkipping(t, false)
	follower := s.restored(t, "standby.signal", "")
	s.promote(t)
	s.backfill(t)
	between := s.SQL(t, "SELECT clock_timestamp()")
	s.SQL(t, "CREATE TABLE late ()")
	s.SQL(t, "SELECT pg_switch_wal()")
	archivesAll(s.RealInstance, t)
	require.Equal(t, []string{"00000005.history", "00000004.history", "00000003.history"}, s.offered(t))

	requireAnswer(t, s.restored(t, "recovery.signal", ""), tablesAndRole, "early late f")
	target := "recovery_target_time = '" + between + "'\nrecovery_target_action = promote\n"
	requireAnswer(t, s.restored(t, "recovery.signal", target), tablesAndRole, "early f")
	requireAnswer(t, follower, tablesAndRole, "early late t")

	mark, err := os.ReadFile(filepath.Join(s.Conf.DataDir, "pg_wal/archive_status/00000003.history.pgsqlms"))
	require.NoError(t, err)
	require.NotEmpty(t, mark, "a rewind would have to tell an empty file from a FIFO")
	s.promoteAgain(t)
	s.backfill(t)
	require.Equal(t, 1, strings.Count(s.archived(t, "offered"), "00000003.history"),
		"the archive would refuse it at every promotion")
}

// The archive lacks two placeholders. One is stored as a mere comment, which a standby has marked as done, and a clone
// lacks the other.
func TestRealGapAmongThePlaceholdersIsClosed(t *testing.T) {
	s := newSkipping(t, false)
	s.promote(t)
	archivesAll(s.RealInstance, t)
	s.promoteAgain(t)
	require.NoError(t, os.WriteFile(s.inWAL(3), []byte("# pgsqlms: another node began timeline 3\n"), 0o600))
	require.NoError(t, s.DB.MarkWALFile("00000003.history", datadir.ArchiveDone))
	require.NoError(t, os.Remove(s.inWAL(4)))
	archivesAll(s.RealInstance, t)
	require.NoError(t, s.DB.MarkWALFile("00000006.history", datadir.Unmarked), "a slow backfill removes that mark, too")
	s.backfill(t)
	require.Equal(t, wal.Placeholder, s.archived(t, "00000003.history"))
	require.Equal(t, wal.Placeholder, s.archived(t, "00000004.history"))
}

// A lost node has really begun timeline 3, and archived its history file.
func TestRealPlaceholderLeavesARealHistoryFile(t *testing.T) {
	const begun = "1\t0/1000000\tx\n2\t0/1000100\tx\n"
	for name, overwrites := range map[string]bool{
		"the archive refuses it": false, "restore_command delivers it": true,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSkipping(t, overwrites)
			s.promote(t)
			require.NoError(t, os.WriteFile(filepath.Join(s.archive, "00000003.history"), []byte(begun), 0o666))
			require.NoError(t, os.Chmod(filepath.Join(s.archive, "00000003.history"), 0o666))
			if overwrites {
				s.Configure(t, "restore_command = 'cp "+s.archive+"/%f %p'\n")
			}
			s.backfill(t)
			s.SQL(t, "SELECT pg_switch_wal()")
			archivesAll(s.RealInstance, t)
			require.Equal(t, begun, s.archived(t, "00000003.history"))
			require.Equal(t, wal.Placeholder, s.archived(t, "00000004.history"))
			require.EqualValues(t, 5, s.Remembered().PlaceholdersFor)
		})
	}
}

// The archive refuses a placeholder, and must take a new segment before that counts. Meanwhile a checkpoint marks an
// old segment as ready, which the archive refuses, too.
func TestRealACheckpointDoesNotHoldUpThePlaceholders(t *testing.T) {
	s := newSkipping(t, false)
	s.Promoted(t) // on timeline 3
	s.SQL(t, "CREATE TABLE written ()")
	old := s.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	archivesAll(s.RealInstance, t)
	s.Down(t, pg.Fast)
	require.NoError(t, s.Server.StartStandby(t.Context()))
	require.NoError(t, s.DB.SkipTimeline(t.Context(), 4))
	s.Promoted(t)
	archivesAll(s.RealInstance, t)
	require.NoError(t, os.WriteFile(filepath.Join(s.archive, "00000004.history"), []byte("1\t0/1000000\tx\n"), 0o666))
	require.NoError(t, s.DB.MarkWALFile(old, datadir.Unmarked))
	reviewed(t, s.RealInstance, 5)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	over := startBackfill(ctx, s.RealInstance)
	requireAnswer(t, s.RealInstance, lastFailedWAL, "00000004.history")
	require.NoError(t, s.DB.MarkWALFile(old, datadir.ArchiveReady))

	require.NoError(t, <-over)
	require.NoError(t, ctx.Err(), "the archiver has kept trying a file that the archive refuses")
	require.EqualValues(t, 5, s.Remembered().PlaceholdersFor)
}

// rsync ends with 23 for a missing file, and with other codes if it cannot reach the archive.
func TestRealPlaceholdersWaitForRestoreCommand(t *testing.T) {
	for name, change := range map[string]func(*testing.T, skipping){
		"until it works": func(t *testing.T, s skipping) {
			s.Configure(t, "restore_command = 'cp "+s.archive+"/%f %p || exit 23'\n")
		},
		"but not for ever": func(_ *testing.T, s skipping) {
			s.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now().Add(-time.Hour) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSkipping(t, true)
			s.promote(t)
			s.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now() })
			s.Configure(t, "restore_command = 'exit 23'\n")
			s.backfill(t)
			require.NoFileExists(t, filepath.Join(s.archive, "00000004.history"))
			require.Zero(t, s.Remembered().PlaceholdersFor)

			change(t, s)
			s.backfill(t)
			require.Equal(t, wal.Placeholder, s.archived(t, "00000003.history"))
		})
	}
}

// WAL-G exits with 74 for a missing file, and with 1 for an error. cp exits with 1 for both.
func TestRealAnErrorOfRestoreCommandIsNoMissingFile(t *testing.T) {
	const (
		begun = "1\t0/1000000\tx\n2\t0/1000100\tx\n"
		walG  = "test -e $a/%f || exit 74; cp $a/%f %p"
	)
	for name, command := range map[string]string{
		"for all files": "test -e $a/mended || exit 1; " + walG,
		"for that file": "test -e $a/mended -o %f != 00000003.history || exit 1; " + walG,
		"once":          "test %f = 00000003.history && mkdir $a/failed && exit 1; cp $a/%f %p",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSkipping(t, true)
			s.promote(t)
			s.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now() })
			require.NoError(t, os.WriteFile(filepath.Join(s.archive, "00000003.history"), []byte(begun), 0o666))
			require.NoError(t, os.Chmod(filepath.Join(s.archive, "00000003.history"), 0o666))
			s.Configure(t, "restore_command = '"+strings.ReplaceAll(command, "$a", s.archive)+"'\n")
			s.backfill(t)
			require.Equal(t, begun, s.archived(t, "00000003.history"))

			require.NoError(t, os.WriteFile(filepath.Join(s.archive, "mended"), nil, 0o644))
			s.backfill(t)
			require.Equal(t, begun, s.archived(t, "00000003.history"))
			require.Equal(t, wal.Placeholder, s.archived(t, "00000004.history"))
		})
	}
}

// This node has really begun timeline 3, which the cluster has skipped.
func TestRealStartToVoteKeepsTheHistoryFile(t *testing.T) {
	s := newSkipping(t, false)
	s.promote(t)
	s.backfill(t)
	lost := s.backup
	lost.Configure(t, "archive_mode = off\n")
	require.NoError(t, lost.Server.StartStandby(t.Context()))
	lost.Promoted(t)
	lost.Down(t, pg.Fast)
	lost.Configure(t, "restore_command = 'cp "+s.archive+"/%f %p'\n")
	_, err := lost.Server.StartOnTimeline(t.Context(), 3)
	require.NoError(t, err)
	h, err := lost.DB.History(3)
	require.NoError(t, err)
	require.EqualValues(t, 2, h.Parent().Timeline)
}

// The archive fails during two promotions. PostgreSQL would archive the lowest history file first when it works again.
func TestRealPlaceholdersWaitForTheRealHistoryFiles(t *testing.T) {
	s := newSkipping(t, false)
	hold := filepath.Join(s.archive, "hold")
	require.NoError(t, os.WriteFile(hold, nil, 0o644))
	s.promote(t)
	s.promoteAgain(t)
	require.NoError(t, s.DB.MarkWALFiles([]string{"00000002.history", "00000003.history"}, datadir.ArchiveReady),
		"as an interrupted backfill leaves them")
	over := startBackfill(t.Context(), s.RealInstance)
	requireAnswer(t, s.RealInstance, lastFailedWAL, "00000006.history")
	require.NoError(t, os.Truncate(filepath.Join(s.archive, "offered"), 0))
	require.NoError(t, os.Remove(hold))
	require.NoError(t, s.DB.WakeArchiver())
	require.NoError(t, <-over)
	require.Equal(t, []string{"00000006.history", "00000005.history", "00000004.history", "00000003.history"},
		slices.Compact(s.offered(t))[:4])
}

// Without an archive, a standby from before the promotion still asks the primary for every history file.
func TestRealCloneGetsItsPlaceholders(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	s := skipping{RealInstance: a}
	require.NoError(t, a.DB.SkipTimeline(t.Context(), 2))
	s.promote(t)
	require.NoError(t, os.Remove(s.inWAL(4)))
	a.Req.Request = agenttest.RecurringMonitor()
	s.backfill(t)
	require.FileExists(t, s.inWAL(4))
}
