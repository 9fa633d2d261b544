//go:build realpg

package agent

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

const anyOfTwo = "synchronous_standby_names = 'ANY 1 (a, b)'\n"

// segmentNow names the file to which a primary writes.
func (a realInstance) segmentNow(t *testing.T) string {
	return a.sql(t, "SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
}

// Nobody looks at the instance before it connects. TestRealDivergedStartConfirmsNothing shows what PostgreSQL alone does then.
func TestRealDivergedStartByHandConfirmsNothing(t *testing.T) {
	old, primary := divergedPair(t)
	primary.configure(t, anyOfTwo+"wal_keep_size = '1GB'\n")
	require.NoError(t, primary.db.Reload(t.Context()))
	require.Eventually(t, func() bool { return primary.sql(t, "SHOW synchronous_standby_names") != "" }, time.Minute, timing.PollInterval)
	primary.req.Notify = ocf.ParseRequest([]string{"promote"}, []string{
		"OCF_RESKEY_CRM_meta_notify_promote_uname=b", "OCF_RESKEY_CRM_meta_notify_promote_resource=pgsqld:0",
	}, time.Now()).Notify
	primary.rememberPromotion()
	primary.leftFork(t)
	ended := primary.hangingCommit(t)

	require.NoError(t, old.server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		log, _ := os.ReadFile(old.conf.LogPath)
		return strings.Contains(string(log), "End of WAL reached on timeline")
	}, time.Minute, timing.PollInterval, "it has been served")
	stillHangs(t, ended)
}

// leftFork plays monitors until one has got a connection in its time.
func (a realInstance) leftFork(t *testing.T) {
	require.Eventually(t, func() bool { a.promoter.SwitchSegmentLate(t.Context()); return !a.remembered().AtFork }, time.Minute, timing.PollInterval)
}

func TestRealForkIsLeftOnlyWhereItHelpsAndDoesNoHarm(t *testing.T) {
	for name, c := range map[string]struct {
		settings, sql string
		half, left    bool
	}{
		"asynchronous":     {settings: "wal_keep_size = '1GB'\n"},
		"half a record":    {half: true, left: true},
		"no WAL is kept":   {settings: anyOfTwo},
		"a slot keeps WAL": {settings: anyOfTwo, sql: "SELECT pg_create_physical_replication_slot('a', true)", left: true},
	} {
		t.Run(name, func(t *testing.T) {
			a := realInstance{realAgent(t, c.settings)}
			a.promoted(t)
			a.sql(t, c.sql+";")
			before := a.segmentNow(t)
			a.remember(func(m *actionState) { m.AtFork, m.AtHalf = true, c.half })
			a.leftFork(t)
			assert.Equal(t, c.left, a.segmentNow(t) != before)
		})
	}
}
