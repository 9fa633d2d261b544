//go:build realpg

package syncrep_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

func TestRealStandbyThatIsStartedAgainCountsOnce(t *testing.T) {
	a := agenttest.RealAgent(t, "wal_sender_timeout = 0\n")
	a.Promoted(t)
	ended := a.HangingCommit(t)
	a.Configure(t, "synchronous_standby_names = 'ANY 2 (a, c)'\n")
	require.NoError(t, a.DB.Reload(t.Context()))
	a.AwaitSQL(t, "SHOW synchronous_standby_names", "ANY 2 (a, c)")
	const confirming = "SELECT string_agg(application_name, ',' ORDER BY application_name) FROM pg_stat_replication " +
		"WHERE flush_lsn IS NOT NULL AND state = 'streaming'"
	lost := a.ReceiveAs(t, "a", "before")
	a.ReceiveAs(t, "outside", "outside")
	a.AwaitSQL(t, confirming, "a,outside")
	require.NoError(t, syscall.Kill(lost, syscall.SIGSTOP))
	// the walsender's buffer is full
	a.SQL(t, "SELECT pg_logical_emit_message(false, 'fill', repeat('x', 8 << 20)); CHECKPOINT")
	a.AwaitSQL(t, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'outside' AND flush_lsn - "+
		"(SELECT flush_lsn FROM pg_stat_replication WHERE application_name = 'a') > 8 << 20", "1")

	agenttest.NextAction(a.Agent, "notify", "promoted_uname=b", "start_uname=a")
	require.NoError(t, a.List.BeforeStart(t.Context()))
	require.Equal(t, "outside", a.SQL(t, confirming))
	a.ReceiveAs(t, "a", "after")
	agenttest.StillHangs(t, ended)
	a.AwaitSQL(t, confirming, "a,outside")

	a.ReceiveAs(t, "c", "second")
	a.AwaitSQL(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "0")
	assert.Equal(t, "0", a.SQL(t, "SELECT count(*) FROM acknowledged"))
}
