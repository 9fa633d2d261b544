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
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// A primary is lost while its archiver is blocked. The new one archives what is missing, even if it does not know what
// that is and the archive refuses files that it has. A file that the archive cannot accept is not given up.
func TestRealArchiveOfALostPrimary(t *testing.T) {
	const refuses, overwrites = "test ! -f $archive/%f && cp %p $archive/%f", "cp %p $archive/%f"
	for name, c := range map[string]struct {
		command string
		known   bool // the last archived file was published
	}{
		"known":                 {refuses, true},
		"unknown":               {overwrites, false},
		"unknown, and refuses":  {refuses, false},
		"known, and overwrites": {overwrites, true},
	} {
		t.Run(name, func(t *testing.T) {
			a := newArchivingInstance(t)
			archive := filepath.Join(a.Conf.Host, "archive")
			require.NoError(t, os.Mkdir(archive, 0o777))
			require.NoError(t, os.Chmod(archive, 0o777))
			command := "archive_command = 'test ! -e " + archive + "/hold && " +
				strings.ReplaceAll(c.command, "$archive", archive) + "'\n"
			require.NoError(t, a.Server.StartStandby(t.Context()))
			a.Down(t, pg.Fast)
			b := a.Copied(t)
			a.Configure(t, command)
			b.Configure(t, command+"primary_conninfo = 'host="+a.Conf.Host+
				" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n")
			require.NoError(t, a.Server.StartStandby(t.Context()))
			a.Promoted(t)
			require.NoError(t, b.Server.StartStandby(t.Context()))

			files := func() (names []string) {
				entries, err := os.ReadDir(archive)
				require.NoError(t, err)
				for _, e := range entries {
					names = append(names, e.Name())
				}
				return names
			}
			write := func(i agenttest.RealInstance) (segment string) {
				i.SQL(t, "CREATE TABLE IF NOT EXISTS written (); DROP TABLE written")
				return i.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
			}
			var all []string
			for range 3 {
				all = append(all, write(a))
			}
			require.Eventually(t, func() bool {
				return slices.Contains(files(), all[2])
			}, time.Minute, timing.PollInterval)
			if c.known {
				b.Cluster.(*agenttest.FakeCluster).Attributes["b archived-pgsqld"] = all[2]
			} else { // a gap, as left by a node that is lost during its backfill
				require.NoError(t, os.Remove(filepath.Join(archive, all[0])))
			}
			require.NoError(t, os.WriteFile(filepath.Join(archive, "hold"), nil, 0o644))
			for range 5 {
				all = append(all, write(a))
			}
			end := a.SQL(t, "SELECT pg_current_wal_flush_lsn()")
			require.Eventually(t, func() bool {
				return b.SQL(t, "SELECT pg_last_wal_replay_lsn() >= '"+end+"'") == "t"
			}, time.Minute, timing.PollInterval)
			a.Down(t, pg.Immediate)

			b.Req.Request = agenttest.RecurringMonitor()
			over := startBackfill(t.Context(), b)
			require.NoError(t, os.Remove(filepath.Join(archive, "hold")))
			b.Promoted(t)
			require.NoError(t, <-over)
			own := write(b)
			require.Eventually(t, func() bool {
				return b.SQL(t, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == "0"
			}, 2*time.Minute, timing.PollInterval, "nothing holds up the archiver")
			require.Subset(t, files(), append(all, own))
		})
	}
}

// newArchivingInstance returns a stopped instance without an archive_command. Its segments are small, since the tests
// copy many.
func newArchivingInstance(t *testing.T) agenttest.RealInstance {
	t.Helper()
	a := agenttest.NewRealAgent(t)
	a.Run(t, "initdb", "-D", a.Conf.DataDir, "-A", "peer", "--no-sync", "--no-locale", "--wal-segsize=1")
	a.Configure(t, "listen_addresses = ''\nshared_buffers = 4MB\narchive_mode = on\nwal_keep_size = '1GB'\n")
	return a
}

// archiving returns a primary on timeline 2 whose archive is complete, and refuses files that it has.
func archiving(t *testing.T) (a agenttest.RealInstance, archive string) {
	t.Helper()
	a = newArchivingInstance(t)
	archive = filepath.Join(a.Conf.Host, "archive")
	require.NoError(t, os.Mkdir(archive, 0o777))
	require.NoError(t, os.Chmod(archive, 0o777))
	a.Configure(t, "archive_command = 'test ! -f "+archive+"/%f && cp %p "+archive+"/%f'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.Req.Request = agenttest.RecurringMonitor()
	archivesAll(a, t)
	return a, archive
}

func archivesAll(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		return a.DB.WakeArchiver() == nil &&
			a.SQL(t, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == "0"
	}, 2*time.Minute, timing.PollInterval, "nothing holds up the archiver")
}

func promotedAgain(a agenttest.RealInstance, t *testing.T) {
	t.Helper()
	a.Down(t, pg.Fast)
	a.Req.Request = agenttest.RecurringMonitor()
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
}

// reviewed leaves a primary as after the review of its marks.
func reviewed(t *testing.T, a agenttest.RealInstance, own wal.Timeline) {
	t.Helper()
	require.NoError(t, a.DB.NoteArchiveEnd(t.Context(), wal.Position{Timeline: own}))
}

// startBackfill runs the backfill beside the test. The channel gets its result.
func startBackfill(ctx context.Context, a agenttest.RealInstance) <-chan error {
	over := make(chan error, 1)
	go func() {
		_, err := a.Archive.Backfill(ctx)
		over <- err
	}()
	return over
}

func walKeepSetting(a agenttest.RealInstance, t *testing.T) string {
	t.Helper()
	if a.Before13(t) {
		return "wal_keep_segments"
	}
	return "wal_keep_size"
}

const lastFailedWAL = "SELECT coalesce(last_failed_wal, '') FROM pg_stat_archiver"

// PostgreSQL archives a history file before older segments. So after two promotions the archive may have it, and lack
// them.
func TestRealArchiveHasAHistoryBeforeItsSegments(t *testing.T) {
	a, archive := archiving(t)
	var lacks []string
	for range 2 {
		for range 2 {
			a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
			lacks = append(lacks, a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())"))
		}
		promotedAgain(a, t)
	}
	promotedAgain(a, t)
	archivesAll(a, t)
	const has = "00000003.history"
	lacks = append(lacks, "00000004.history")
	for _, name := range lacks {
		require.NoError(t, os.Remove(filepath.Join(archive, name)))
	}
	require.NoError(t, a.DB.MarkWALFiles(append([]string{has}, lacks...), datadir.Unmarked))
	reviewed(t, a, 5)

	_, err := a.Archive.Backfill(t.Context())
	require.NoError(t, err)
	done, err := a.DB.HasMark(has, datadir.ArchiveDone)
	require.NoError(t, err)
	require.True(t, done, "the archiver would try it before any other file, and for ever")
	archivesAll(a, t)
	for _, name := range lacks {
		require.FileExists(t, filepath.Join(archive, name))
	}
}

// The archive's retention has removed old segments that pg_wal still has. So it takes the first ones, and refuses later
// ones. No monitor runs here that would start another backfill.
func TestRealArchiveLacksItsOldestSegments(t *testing.T) {
	a, archive := archiving(t)
	segments := inheritedSegments(a, t, archive, 0, 3)
	requireBackfilled(a, t, archive, segments)
}

// The archive is unavailable while the search offers the third segment, so the search takes that one for archived. It
// notices the mistake, and the first two segments still must not hold up the archiver.
func TestRealArchiveFailsForAMomentOfTheSearch(t *testing.T) {
	a, archive := archiving(t)
	segments := inheritedSegments(a, t, archive, 2, 3)
	archiveOnlyIf(a, t, "%f != "+segments[2]+" -o -f "+filepath.Join(archive, segments[3]))
	requireBackfilled(a, t, archive, segments)
}

// The archive is away when the search begins. It has the first two segments, and refuses them once it is back.
func TestRealBackfillWaitsForTheArchive(t *testing.T) {
	a, archive := archiving(t)
	segments := inheritedSegments(a, t, archive, 2, 3)
	require.NoError(t, os.Rename(archive, archive+".away"))
	over := startBackfill(t.Context(), a)
	a.AwaitSQL(t, "SELECT failed_count > 6 FROM pg_stat_archiver", "t") // three each for a segment and for the check
	require.NoError(t, os.Rename(archive+".away", archive))
	require.NoError(t, <-over)
	requireDone(a, t, archive, segments)
}

// archiveOnlyIf makes archive_command fail unless the condition holds, which is an expression of test(1).
func archiveOnlyIf(a agenttest.RealInstance, t *testing.T, condition string) {
	t.Helper()
	command := "test " + condition + " && " + a.SQL(t, "SHOW archive_command")
	a.SQL(t, "ALTER SYSTEM SET archive_command = '"+command+"'")
	a.SQL(t, "SELECT pg_reload_conf()")
	requireAnswer(t, a, "SHOW archive_command", command)
}

// inheritedSegments leaves a new primary four unmarked segments of the last timeline. The archive lacks some of them.
func inheritedSegments(a agenttest.RealInstance, t *testing.T, archive string, lacks ...int) (segments []string) {
	t.Helper()
	for range 4 {
		a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
		segments = append(segments, a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())"))
	}
	promotedAgain(a, t)
	archivesAll(a, t)
	for _, n := range lacks {
		require.NoError(t, os.Remove(filepath.Join(archive, segments[n])))
	}
	require.NoError(t, a.DB.MarkWALFiles(segments, datadir.Unmarked))
	reviewed(t, a, 3)
	return segments
}

func requireBackfilled(a agenttest.RealInstance, t *testing.T, archive string, segments []string) {
	t.Helper()
	_, err := a.Archive.Backfill(t.Context())
	require.NoError(t, err)
	requireDone(a, t, archive, segments)
}

func requireDone(a agenttest.RealInstance, t *testing.T, archive string, segments []string) {
	t.Helper()
	for _, name := range segments {
		require.FileExists(t, filepath.Join(archive, name))
		done, err := a.DB.HasMark(name, datadir.ArchiveDone)
		require.NoError(t, err)
		require.True(t, done, "%s holds up the archiver", name)
	}
}

// A checkpoint marks the old files as ready that it would like to remove, also while the backfill holds them back.
func TestRealACheckpointDoesNotHoldUpTheBackfill(t *testing.T) {
	a, archive := archiving(t)
	for range 3 {
		a.SQL(t, "CREATE TABLE written (); DROP TABLE written; SELECT pg_switch_wal()")
	}
	archivesAll(a, t)
	promotedAgain(a, t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	over := startBackfill(ctx, a)
	requireAnswer(t, a, lastFailedWAL, "00000002.history")
	keep := walKeepSetting(a, t)
	a.SQL(t, "ALTER SYSTEM SET "+keep+" = 0")
	a.SQL(t, "SELECT pg_reload_conf()")
	requireAnswer(t, a, "SHOW "+keep, "0")
	a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
	own := a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	a.SQL(t, "CHECKPOINT")

	require.NoError(t, <-over)
	require.NoError(t, ctx.Err(), "the archiver has kept trying a file that the archive refuses")
	archivesAll(a, t)
	require.FileExists(t, filepath.Join(archive, own))
}

// A checkpoint marks files in any order. If the archive then refused the one that it has got that way, all before it
// would count as archived.
func TestRealAFileThatWasArchivedMeanwhileIsNotOffered(t *testing.T) {
	a, archive := archiving(t)
	a.SQL(t, "CREATE TABLE written (); DROP TABLE written")
	lacked := a.SQL(t, "SELECT pg_walfile_name(pg_switch_wal())")
	archivesAll(a, t)
	promotedAgain(a, t)
	archivesAll(a, t)
	require.NoError(t, os.Remove(filepath.Join(archive, lacked)))
	a.Configure(t, "archive_command = 'cd "+archive+" && echo %f >>offered && test ! -f %f && cp "+
		a.Conf.DataDir+"/%p %f'\n")
	a.SQL(t, "SELECT pg_reload_conf()")
	require.NoError(t, a.DB.MarkWALFiles([]string{"00000002.history", lacked}, datadir.Unmarked))
	reviewed(t, a, 3)
	over := startBackfill(t.Context(), a)
	requireAnswer(t, a, lastFailedWAL, "00000002.history")
	require.NoError(t, a.DB.MarkWALFile(lacked, datadir.ArchiveReady))

	require.NoError(t, <-over)
	offered, err := os.ReadFile(filepath.Join(archive, "offered"))
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(offered), lacked+"\n"))
}
