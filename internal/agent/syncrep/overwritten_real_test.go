//go:build realpg

package syncrep_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// The agent's own changes cause no warning. Somebody else's change causes one, and a standby's list is restored.
func TestRealOverwrittenListIsWarnedOf(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	var log bytes.Buffer
	a.Log, a.Req.Request, a.Conf.Sync = ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true),
		agenttest.RecurringMonitor(), metadata.SyncStrict
	a.Wire()
	a.Cluster.(*agenttest.FakeCluster).ClusterState = agenttest.ThreeNodes(func(*crm.State) {})
	setting := func() string { return a.SQL(t, "SHOW synchronous_standby_names") }
	monitors := func() {
		for range 3 {
			status, err := a.Server.Status(t.Context())
			require.NoError(t, err)
			a.List.CheckOverwritten(status)
			a.List.PrepareStandby(t.Context(), status)
		}
	}
	monitors()
	require.Equal(t, `ANY 1 ("a", "c")`, setting())
	assert.NotContains(t, log.String(), "WARNING")

	a.SQL(t, "ALTER SYSTEM SET synchronous_standby_names = ''")
	a.SQL(t, "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool { return setting() == "" }, time.Minute, timing.PollInterval)
	monitors()
	assert.Equal(t, 1, strings.Count(log.String(), "WARNING: somebody else has changed synchronous_standby_names"),
		log.String())
	assert.Equal(t, `ANY 1 ("a", "c")`, setting())
}
