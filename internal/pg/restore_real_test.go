//go:build realpg

package pg

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// A cluster is restored to a point before its last failover, along the latest timeline. PostgreSQL writes a history
// then in which that timeline was left before it began, and a standby follows it.
func TestRealRestoreToBeforeAFailover(t *testing.T) {
	primary := newPrimary(t)
	archive := primary.newArchive()
	keep := []string{"archive_mode = on", "archive_command = 'cp %p " + archive + "/%f'"}
	primary.configure(keep...)
	primary.start()
	restored, standby := newStandby(t, primary, "r"), newStandby(t, primary, "b")
	standby.configure(keep...)
	standby.start()
	primary.write()
	primary.sql("SELECT pg_create_restore_point('before')")
	primary.write()
	primary.waitStreaming("b")
	primary.stop(Fast)
	require.NoError(t, standby.Promote(t.Context()))
	standby.wait("it is a primary", func() bool { return !standby.status().InRecovery })
	standby.write()
	standby.sql("SELECT pg_switch_wal()")
	standby.wait("all is in the archive", func() bool {
		return standby.sql("SELECT last_archived_wal >= '000000020000000000000003' FROM pg_stat_archiver") == "t"
	})

	restored.configure("primary_conninfo = ''", "restore_command = 'cp "+archive+"/%f %p'",
		"recovery_target_name = 'before'", "recovery_target_action = 'promote'")
	require.NoError(t, os.Remove(restored.data("standby.signal")))
	require.NoError(t, os.WriteFile(restored.data("recovery.signal"), nil, 0o600))
	restored.own(restored.data("recovery.signal"))
	restored.start()
	restored.wait("it is a primary", func() bool { return !restored.status().InRecovery })

	text, err := os.ReadFile(restored.data("pg_wal/00000003.history"))
	require.NoError(t, err)
	t.Logf("%s", text)
	h, err := restored.History(3)
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(1), h.At(h.Parent().End), "where the log was left")
	restored.write()
	s, err := restored.WALPosition(t.Context())
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(3), s.End.Timeline)

	follower := newStandby(t, restored, "f").start()
	restored.waitStreaming("f")
	require.Contains(t, follower.askPrimary().History.String(), h.String())
	held, err := follower.WALPosition(t.Context())
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(3), held.End.Timeline)

	standby.stop(Fast)
	standby.follow(restored, "b")
	held, err = standby.WALPositionOnDisk(t.Context())
	require.NoError(t, err)
	u, err := standby.AskPrimaryOffline(t.Context(), held)
	require.NoError(t, err)
	require.NotNil(t, u.Divergence, "what was written since the point is none of the restored cluster's")
	require.Equal(t, h.Parent().End, u.Divergence.Left.LSN)
}
