//go:build realpg

package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// A primary is lost while its archiver is held up. The new one has the archive get what it lacks, also where it does not know what
// that is and the archive refuses what it has. A file that the archive cannot take is not given up.
func TestRealArchiveOfALostPrimary(t *testing.T) {
	const refuses, overwrites = "test ! -f $archive/%f && cp %p $archive/%f", "cp %p $archive/%f"
	for name, c := range map[string]struct {
		command string
		known   bool // how far the archive reaches
	}{
		"known":                 {refuses, true},
		"unknown":               {overwrites, false},
		"unknown, and refuses":  {refuses, false},
		"known, and overwrites": {overwrites, true},
	} {
		t.Run(name, func(t *testing.T) {
			a := realInstance{realAgent(t, "archive_mode = on\nwal_keep_size = '1GB'\n")}
			archive := filepath.Join(a.conf.Host, "archive")
			require.NoError(t, os.Mkdir(archive, 0o777))
			require.NoError(t, os.Chmod(archive, 0o777))
			command := "archive_command = 'test ! -e " + archive + "/hold && " + strings.ReplaceAll(c.command, "$archive", archive) + "'\n"
			a.down(t, pg.Fast)
			b := a.copied(t)
			a.configure(t, command)
			b.configure(t, command+"primary_conninfo = 'host="+a.conf.Host+" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n")
			require.NoError(t, a.server.StartStandby(t.Context()))
			a.promoted(t)
			require.NoError(t, b.server.StartStandby(t.Context()))

			files := func() (names []string) {
				entries, err := os.ReadDir(archive)
				require.NoError(t, err)
				for _, e := range entries {
					names = append(names, e.Name())
				}
				return names
			}
			write := func(i realInstance) (segment string) {
				i.sql(t, "CREATE TABLE IF NOT EXISTS written (); DROP TABLE written")
				return i.sql(t, "SELECT pg_walfile_name(pg_switch_wal())")
			}
			var all []string
			for range 3 {
				all = append(all, write(a))
			}
			require.Eventually(t, func() bool { return slices.Contains(files(), all[2]) }, time.Minute, timing.PollInterval)
			if c.known {
				b.crm.(*fakeCluster).private["b archived-pgsqld"] = all[2]
			} else { // a gap, as a node leaves it that is lost while it completes the archive
				require.NoError(t, os.Remove(filepath.Join(archive, all[0])))
			}
			require.NoError(t, os.WriteFile(filepath.Join(archive, "hold"), nil, 0o644))
			for range 5 {
				all = append(all, write(a))
			}
			end := a.sql(t, "SELECT pg_current_wal_flush_lsn()")
			require.Eventually(t, func() bool { return b.sql(t, "SELECT pg_last_wal_replay_lsn() >= '"+end+"'") == "t" }, time.Minute, timing.PollInterval)
			a.down(t, pg.Immediate)

			b.req.Request = recurringMonitor()
			over := make(chan ocf.ExitCode, 1)
			go func() {
				code, _ := b.archive.Backfill(t.Context())
				over <- code
			}()
			require.NoError(t, os.Remove(filepath.Join(archive, "hold")))
			b.promoted(t)
			require.Equal(t, ocf.Success, <-over)
			own := write(b)
			require.Eventually(t, func() bool {
				return b.sql(t, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == "0"
			}, 2*time.Minute, timing.PollInterval, "nothing holds up the archiver")
			require.Subset(t, files(), append(all, own))
		})
	}
}

// archiving is a primary on timeline 2 whose archive refuses what it has, and has all that was written.
func archiving(t *testing.T) (a realInstance, archive string) {
	t.Helper()
	a = newRealAgent(t)
	archive = filepath.Join(a.conf.Host, "archive")
	require.NoError(t, os.Mkdir(archive, 0o777))
	require.NoError(t, os.Chmod(archive, 0o777))
	a.run(t, "initdb", "-D", a.conf.DataDir, "-A", "peer", "--no-sync", "--no-locale", "--wal-segsize=1")
	a.configure(t, "listen_addresses = ''\nshared_buffers = 4MB\narchive_mode = on\nwal_keep_size = '1GB'\n"+
		"archive_command = 'test ! -f "+archive+"/%f && cp %p "+archive+"/%f'\n")
	require.NoError(t, a.server.StartStandby(t.Context()))
	a.promoted(t)
	a.req.Request = recurringMonitor()
	return a, archive
}

func (a realInstance) archivesAll(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		return a.db.WakeArchiver() == nil && a.sql(t, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'") == "0"
	}, 2*time.Minute, timing.PollInterval, "nothing holds up the archiver")
}

func (a realInstance) promotedAgain(t *testing.T) {
	t.Helper()
	a.down(t, pg.Fast)
	a.req.Request = recurringMonitor()
	require.NoError(t, a.server.StartStandby(t.Context()))
	a.promoted(t)
}

// PostgreSQL archives a history before older segments. So after two promotions the archive may have it, and lack those.
func TestRealArchiveHasAHistoryBeforeItsSegments(t *testing.T) {
	a, archive := archiving(t)
	var lacks []string
	for range 2 {
		for range 2 {
			a.sql(t, "CREATE TABLE written (); DROP TABLE written")
			lacks = append(lacks, a.sql(t, "SELECT pg_walfile_name(pg_switch_wal())"))
		}
		a.promotedAgain(t)
	}
	a.promotedAgain(t)
	a.archivesAll(t)
	const has = "00000003.history"
	lacks = append(lacks, "00000004.history")
	for _, name := range lacks {
		require.NoError(t, os.Remove(filepath.Join(archive, name)))
	}
	require.NoError(t, a.db.MarkLogFiles(append([]string{has}, lacks...), pg.Unmarked))
	a.remember(func(m *actionState) { m.ArchiveOf = 5 })

	_, err := a.archive.Backfill(t.Context())
	require.NoError(t, err)
	done, err := a.db.IsArchived(has)
	require.NoError(t, err)
	require.True(t, done, "the archiver would try it before any other file, and for ever")
	a.archivesAll(t)
	for _, name := range lacks {
		require.FileExists(t, filepath.Join(archive, name))
	}
}

// The warning of a gap ends with a backup, also from another node than the one that has told it, and after a restart.
func TestRealBackupClosesAGapOfAnotherPrimary(t *testing.T) {
	a, _ := archiving(t)
	cluster := a.crm.(*fakeCluster)
	cluster.private["a archive-gap-pgsqld"] = "000000010000000000000001 000000010000000000000002"
	cluster.private["b archived-pgsqld"] = "00000002.history"
	_, err := a.archive.Backfill(t.Context())
	require.NoError(t, err)
	a.forget()
	monitor := func() {
		a.req.Request = recurringMonitor()
		a.remember(func(m *actionState) { m.ArchiveSeen = time.Time{} })
		a.archive.Monitor(t.Context(), 2)
	}
	monitor()
	require.Contains(t, cluster.private, "a archive-gap-pgsqld")

	a.run(t, "pg_basebackup", "-D", filepath.Join(a.conf.Host, "backup"), "-c", "fast", "--no-sync")
	monitor()
	require.NotContains(t, cluster.private, "a archive-gap-pgsqld")
	require.Empty(t, a.remembered().ArchiveGap, "so later monitors ask nothing")
}

// While the archive fails, the primary keeps what waits for it, and a standby does not. The commands can see that.
func TestRealStandbyRemovesWhatIsNotArchived(t *testing.T) {
	a, _ := archiving(t)
	a.down(t, pg.Fast)
	b := a.copied(t)
	a.configure(t, "archive_command = 'false'\n")
	b.configure(t, "primary_conninfo = 'host="+a.conf.Host+" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n"+
		map[bool]string{true: "wal_keep_segments", false: "wal_keep_size"}[b.before13(t)]+" = 0\n")
	require.NoError(t, a.server.StartStandby(t.Context()))
	a.promoted(t)
	require.NoError(t, b.server.StartStandby(t.Context()))
	lacks := func() bool {
		r, err := a.db.Report(t.Context())
		w, _ := pg.New(b.conf.Instance()).Waits(t.Context())
		backlog, _ := r.Backlog.Get()
		from, _ := w.KeepsFrom.Get()
		return err == nil && pg.Lacks(from, backlog.Oldest)
	}
	require.False(t, lacks())
	for range 3 {
		a.sql(t, "CREATE TABLE written (); DROP TABLE written; SELECT pg_switch_wal()")
	}
	a.sql(t, "CHECKPOINT")
	require.Eventually(t, func() bool {
		b.sql(t, "CHECKPOINT")
		return lacks()
	}, 2*time.Minute, timing.PollInterval)
}
