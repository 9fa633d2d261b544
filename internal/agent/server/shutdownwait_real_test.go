//go:build realpg

package server_test

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// PostgreSQL writes the shutdown checkpoint only when the blocked walsender of c has ended. Until then the target a receives
// nothing. Without that checkpoint, the switchover would be cancelled.
func TestRealADemotionKeepsTheStandbyThatWaitsForAnother(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_sender_timeout = 0\nwal_keep_size = '1GB'\nlisten_addresses = '127.0.0.1'\n")
	rules := "local all postgres peer\nhost replication postgres 127.0.0.1/32 trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(a.Conf.DataDir, "pg_hba.conf"), []byte(rules), 0o600))
	require.NoError(t, a.DB.Reload(t.Context()))
	a.Promoted(t)
	await := func(where, want string) {
		sql := "SELECT string_agg(application_name, ',' ORDER BY application_name) FROM pg_stat_replication WHERE " + where
		require.Eventually(t, func() bool { return a.SQL(t, sql) == want }, time.Minute, timing.PollInterval, sql)
	}
	a.ReceiveAs(t, "a", "a")
	stalled := a.ReceiveAs(t, "c", "c")
	await("state = 'streaming'", "a,c")
	require.NoError(t, syscall.Kill(stalled, syscall.SIGSTOP))
	a.SQL(t, "SELECT pg_logical_emit_message(false, 'fill', repeat('x', 32 << 20)); CHECKPOINT") // the walsender's buffer is full
	await("flush_lsn = pg_current_wal_flush_lsn()", "a")

	agenttest.NextAction(a.Agent, "demote", "available_uname=a b c", "demote_uname=b", "promote_uname=a")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(t, a.Server.ShutDownForDemotion(ctx, a.Server.WALSenders(ctx)))

	control, err := a.DB.Control(t.Context())
	require.NoError(t, err)
	last, err := filepath.Glob(filepath.Join(a.Conf.Host, "a", "*.partial"))
	require.NoError(t, err)
	require.Len(t, last, 1)
	received, err := os.ReadFile(last[0])
	require.NoError(t, err)
	require.NotZero(t, received[uint64(control.Checkpoint)%control.Segment], "the length of the checkpoint's record")
}
