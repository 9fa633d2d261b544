//go:build realpg

package pg

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
)

// A primary is lost with WAL that is in no archive, some of it past the fork. A backup that is restored before the new
// primary has archived a segment gets all whole segments before the fork, and later follows the new primary.
func TestRealRestoreDoesNotFollowDivergedWAL(t *testing.T) {
	old := newPrimary(t)
	archive := old.newArchive()
	archives := "archive_command = 'cp %p " + archive + "/%f'"
	old.configure("archive_mode = on", "archive_command = 'false'", "wal_keep_size = 1GB")
	old.start().sql("CREATE TABLE public.rows (what text)")
	backup, primary := newStandby(t, old, "backup"), newStandby(t, old, "new")
	primary.configure(archives)
	primary.start()
	old.sql("INSERT INTO public.rows VALUES ('a whole segment')")
	old.sql("SELECT pg_switch_wal()")
	old.sql("INSERT INTO public.rows VALUES ('before the fork')")
	old.waitStreaming("new")
	require.NoError(t, primary.Promote(t.Context()))
	primary.wait("the history is archived", func() bool {
		_, err := os.Stat(archive + "/00000002.history")
		return err == nil
	})
	old.sql("INSERT INTO public.rows VALUES ('lost')")
	old.sql("SELECT pg_switch_wal()")
	old.stop(Immediate)
	old.follow(primary, "old")
	old.configure(archives)

	control, source := old.compared()
	names := datadir.Unarchived(old.data(""))
	require.Equal(t, control.Segment, datadir.SegmentSize(old.data(""), names))
	shared, _ := datadir.ClusterWAL{History: source.History, Segment: control.Segment,
		Left: source.Divergence.Left}.Split(names)
	refused, err := old.Archive(t.Context(), shared)
	require.NoError(t, err)
	require.Empty(t, refused)

	rows := func() string { return backup.sql("SELECT string_agg(what, ', ' ORDER BY what) FROM public.rows") }
	backup.configure("primary_conninfo = ''", "restore_command = 'cp "+archive+"/%f %p'")
	backup.start().wait("the archive has no more", func() bool {
		return backup.sql("SELECT wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream') FROM "+
			"pg_stat_activity WHERE backend_type = 'startup'") == "t"
	})
	require.Equal(t, "a whole segment", rows())

	require.NoError(t, primary.open().EndSegment(t.Context(), source.History.Parent().End, true))
	backup.wait("the rest comes from the new primary's first segment", func() bool {
		return rows() != "a whole segment"
	})
	require.Equal(t, "a whole segment, before the fork", rows())
}
