package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
)

// Without the virtual IP the query to the primary would time out, and Pacemaker starts the address only after this
// monitor.
func TestAMonitorLeavesTheNewPrimaryToTheVotesProcess(t *testing.T) {
	for name, c := range map[string]struct {
		halted hold.Marker
		asks   bool
	}{
		"just voted":            {hold.Marker{Since: time.Now()}, false},
		"no primary has come":   {hold.Marker{Since: time.Now().Add(-hold.FreshFor)}, true},
		"a long promotion":      {hold.Marker{Since: time.Now(), Renewals: 1}, true},
		"it cannot be followed": {hold.Marker{Since: time.Now(), Diverged: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			a, cluster := agenttest.WithoutServer(t)
			a.Req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
				"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=2000"},
				time.Now())
			cluster.ScoreOf["c"] = election.ScoreBest
			a.Remember(func(m *assembly.ActionState) { m.NotStreaming = true })
			require.NoError(t, a.Receiver.Write(c.halted))
			require.NoError(t, a.Standby.Check(t.Context(), query.Status{InRecovery: true}))
			assert.Equal(t, c.asks, a.Remembered().PrimaryUnreachableCount > 0)
		})
	}
}

// PostgreSQL shows a halted WAL receiver as streaming. A monitor that believed it would not vote again after the hold.
func TestAHaltedReceiverEndsNoCandidacy(t *testing.T) {
	a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
	a.UseRunDir(t.TempDir())
	a.Wire()
	ballot := "a " + a.Req.Attribute("ballot")
	cluster.Attributes[ballot] = "serial=5 timeline=1 lsn=0/500"
	a.Remember(func(m *assembly.ActionState) { m.NotStreaming, m.Voted = true, true })
	require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now()}))

	a.Status.ShowText(t.Context(), "waits for WAL")

	a.Standby.ClearTrouble(t.Context())
	assert.NotEmpty(t, cluster.Status["a"])
	assert.NotEmpty(t, cluster.Attributes[ballot])
	assert.True(t, a.Remembered().NotStreaming, "the first monitor after the hold looks where it streams from")

	a.Receiver.File().Remove()
	a.Standby.ClearTrouble(t.Context())
	assert.Empty(t, cluster.Attributes[ballot])
	assert.Empty(t, cluster.Status["a"])
}
