//go:build realpg

package promotion_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

const anyOfTwo = "synchronous_standby_names = 'ANY 1 (a, b)'\n"

// No agent checks the instance before it connects. TestRealDivergedStartConfirmsNothing shows what PostgreSQL alone
// does then.
func TestRealDivergedStartByHandConfirmsNothing(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	primary.Configure(t, anyOfTwo+"wal_keep_size = '1GB'\n")
	require.NoError(t, primary.DB.Reload(t.Context()))
	require.Eventually(t, func() bool {
		return primary.SQL(t, "SHOW synchronous_standby_names") != ""
	}, time.Minute, timing.PollInterval)
	primary.Req.Notify = ocf.ParseRequest([]string{"promote"}, []string{
		"OCF_RESKEY_CRM_meta_notify_promote_uname=b", "OCF_RESKEY_CRM_meta_notify_promote_resource=pgsqld:0",
	}, time.Now()).Notify
	primary.RememberPromotion()
	awaitSegmentSwitch(primary, t)
	ended := primary.HangingCommit(t)

	require.NoError(t, old.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		log, _ := os.ReadFile(old.Conf.LogPath)
		return strings.Contains(string(log), "End of WAL reached on timeline")
	}, time.Minute, timing.PollInterval, "it has been served")
	agenttest.StillHangs(t, ended)
}

// awaitSegmentSwitch runs monitors until one has got a connection in time.
func awaitSegmentSwitch(a agenttest.RealInstance, t *testing.T) {
	require.Eventually(t, func() bool {
		a.Promoter.SwitchSegmentLate(t.Context())
		return !a.Remembered().AtFork
	}, time.Minute, timing.PollInterval)
}

func TestRealSegmentIsSwitchedOnlyWhereNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		settings, sql string
		left          bool
	}{
		"asynchronous":   {settings: "wal_keep_size = '1GB'\n"},
		"no WAL is kept": {settings: anyOfTwo},
		"a slot keeps WAL": {settings: anyOfTwo, sql: "SELECT pg_create_physical_replication_slot('a', true)",
			left: true},
	} {
		t.Run(name, func(t *testing.T) {
			a := agenttest.RealAgent(t, c.settings)
			a.Promoted(t)
			a.SQL(t, c.sql+";")
			before := a.SegmentNow(t)
			a.Remember(func(m *assembly.ActionState) { m.AtFork = true })
			awaitSegmentSwitch(a, t)
			assert.Equal(t, c.left, a.SegmentNow(t) != before)
		})
	}
}

func TestRealASwitchAtTheLastBytesOfASegment(t *testing.T) {
	a := agenttest.RealAgent(t, "autovacuum = off\nwal_writer_delay = 1ms\nwal_writer_flush_after = 0\n")
	a.Promoted(t)
	conn, err := a.DB.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	before := a.SegmentNow(t)

	// Such a message has 52 bytes beside its text. The last one leaves 24 bytes.
	a.SQL(t, `DO $$ DECLARE rest int; BEGIN LOOP
  rest := 16777216 - (pg_current_wal_insert_lsn() - '0/0') % 16777216 - 24;
  EXIT WHEN rest = 0;
  PERFORM pg_logical_emit_message(false, 'p', repeat('x',
    CASE WHEN rest > 20000 THEN 8000 WHEN rest > 200 THEN 0 ELSE rest - 52 END));
END LOOP; END $$`)
	require.NoError(t, conn.SwitchSegment(t.Context()))
	a.AwaitSQL(t, "SELECT pg_walfile_name(pg_current_wal_flush_lsn()) > '"+before+"'", "t")
	assert.NotContains(t, a.Logged(t), "past end", "a WAL writer that has just started panics then")
}
