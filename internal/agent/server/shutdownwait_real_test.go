//go:build realpg

package server_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// lingerWhile opens a session that a shutdown cannot end as long as a process runs.
func lingerWhile(t *testing.T, a agenttest.RealInstance, pid string) {
	begun := filepath.Join(a.Conf.Host, "lingers")
	sql := fmt.Sprintf(`COPY (SELECT) TO PROGRAM 'trap "" INT TERM; touch %s; while kill -0 %s; do sleep 0.1; done'`,
		begun, pid)
	a.Spawn(t, "psql", "-h", a.Conf.Host, "-Xc", sql, "postgres")
	require.Eventually(t, func() bool { _, err := os.Stat(begun); return err == nil }, time.Minute, timing.PollInterval)
}

// PostgreSQL writes the shutdown checkpoint only when the walsender of the stalled c has ended. As a rule its full
// socket sees to that; the session makes it certain. Until then the target a receives nothing. Without that checkpoint,
// the switchover would be cancelled.
func TestRealADemotionKeepsTheStandbyThatWaitsForAnother(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_sender_timeout = 0\nwal_keep_size = '1GB'\nlisten_addresses = '127.0.0.1'\n")
	rules := "local all postgres peer\nhost replication postgres 127.0.0.1/32 trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(a.Conf.DataDir, "pg_hba.conf"), []byte(rules), 0o600))
	require.NoError(t, a.DB.Reload(t.Context()))
	a.Promoted(t)
	const receivers = "SELECT string_agg(application_name, ',' ORDER BY application_name) FROM pg_stat_replication " +
		"WHERE "
	a.ReceiveAs(t, "a", "a")
	stalled := a.ReceiveAs(t, "c", "c")
	a.AwaitSQL(t, receivers+"state = 'streaming'", "a,c")
	require.NoError(t, syscall.Kill(stalled, syscall.SIGSTOP))
	// the walsender's buffer is full
	a.SQL(t, "SELECT pg_logical_emit_message(false, 'fill', repeat('x', 32 << 20)); CHECKPOINT")
	lingerWhile(t, a, a.SQL(t, "SELECT pid FROM pg_stat_replication WHERE application_name = 'c'"))
	a.AwaitSQL(t, receivers+"flush_lsn = pg_current_wal_flush_lsn()", "a")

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
