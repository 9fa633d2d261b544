//go:build realpg

package server_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/pgtest"
)

// newPrimary returns a primary that has truncated a table before its first checkpoint, and a function that crashes it.
// The WAL since the last checkpoint changes the table's pages. Without full_page_writes, its replay needs those pages
// in every version, as that of a VACUUM does without checksums.
func newPrimary(t *testing.T) (a agenttest.RealInstance, crash func()) {
	t.Helper()
	a = agenttest.RealAgent(t, "full_page_writes = off\nrestart_after_crash = off\nautovacuum = off\n")
	a.Promoted(t)
	a.SQL(t, "CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
	a.SQL(t, "CHECKPOINT")
	a.SQL(t, "DELETE FROM orders WHERE id > 500")
	a.Down(t, pg.Immediate)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	checkpointer := pgtest.PromoteWithoutCheckpoint(t, func(text string) string { return a.SQL(t, text) },
		func() error { return a.DB.Promote(t.Context()) })
	for range 3 {
		a.SQL(t, "INSERT INTO orders VALUES (0); SELECT pg_switch_wal()")
	}
	a.SQL(t, "TRUNCATE orders; INSERT INTO orders VALUES (7)")
	return a, func() {
		require.NoError(t, syscall.Kill(checkpointer, syscall.SIGKILL))
		pgtest.WaitFor(t, "the end of all processes", func() bool {
			p, err := a.DB.Processes()
			return err == nil && !p.Running()
		})
	}
}

func TestRealNewPrimaryStartsAsAStandbyAfterACrash(t *testing.T) {
	a, crash := newPrimary(t)
	crash()
	crashed, err := a.DB.WALPositionOnDisk(t.Context())
	require.NoError(t, err)

	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.Equal(t, "7", a.SQL(t, "SELECT id FROM orders"), "the first query sees the last commit")
	require.Equal(t, "0", a.SQL(t, "SELECT pg_last_wal_replay_lsn() - '"+crashed.End.LSN.String()+"'"),
		"no WAL was added")
	a.Promoted(t)
	require.Equal(t, "7", a.SQL(t, "SELECT id FROM orders"))
}

func TestRealOnlyACrashedNewPrimaryGetsItsControlFileChanged(t *testing.T) {
	a, crash := newPrimary(t)
	leftAlone := func(what string) error {
		t.Helper()
		path := filepath.Join(a.Conf.DataDir, datadir.ControlFile)
		before, err := os.ReadFile(path)
		require.NoError(t, err)
		raised, refusal := a.DB.RaiseMinRecovery(t.Context())
		after, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Zero(t, raised, what)
		require.Equal(t, before, after, what)
		return refusal
	}
	require.Error(t, leftAlone("a running primary"))
	crash()

	label := filepath.Join(a.Conf.DataDir, "backup_label")
	require.NoError(t, os.WriteFile(label, nil, 0o600))
	require.NoError(t, leftAlone("a backup"))
	require.NoError(t, os.Remove(label))

	raised, err := a.DB.RaiseMinRecovery(t.Context())
	require.NoError(t, err)
	require.NotZero(t, raised)
	require.NoError(t, leftAlone("a second time"))

	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.SQL(t, "CHECKPOINT")
	a.SQL(t, "INSERT INTO orders VALUES (8)")
	a.Down(t, pg.Immediate)
	require.NoError(t, leftAlone("a primary with a checkpoint"))
}

// A delayed standby would otherwise replay all its WAL at the next start.
func TestRealStandbyKeepsItsMinimumRecoveryPoint(t *testing.T) {
	primary := agenttest.RealAgent(t, "")
	primary.Promoted(t)
	primary.Down(t, pg.Fast)
	standby := primary.Copied(t)
	primary.Run(t, "pg_ctl", "start", "-w", "-D", primary.Conf.DataDir, "-l", os.DevNull)
	standby.Configure(t, "recovery_min_apply_delay = '1h'\nprimary_conninfo = 'host="+primary.Conf.Host+"'\n")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	primary.SQL(t, "CREATE TABLE orders ()")
	standby.AwaitSQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'", "1")
	standby.Down(t, pg.Fast)

	require.NoError(t, standby.Server.StartStandby(t.Context()))
	require.Equal(t, "t", standby.SQL(t, "SELECT to_regclass('orders') IS NULL"))
}
