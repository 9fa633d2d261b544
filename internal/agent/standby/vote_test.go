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
	"pgsqlms/internal/pg"
)

// Without the virtual IP the query to the primary would time out, and Pacemaker starts the address only after this monitor.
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
				"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=2000"}, time.Now())
			cluster.ScoreOf["c"] = election.ScoreBest
			a.Remember(func(m *assembly.ActionState) { m.NotStreaming = true })
			require.NoError(t, a.Receiver.Write(c.halted))
			require.NoError(t, a.Standby.Check(t.Context(), pg.Status{InRecovery: true}))
			assert.Equal(t, c.asks, a.Remembered().PrimaryUnreachableCount > 0)
		})
	}
}
