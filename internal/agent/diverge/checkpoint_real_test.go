//go:build realpg

package diverge_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// PostgreSQL would spread this checkpoint over most of an hour.
func TestRealFirstCheckpointIsHastenedOnlyOnRequest(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "checkpoint_timeout = 1h\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	a.SQL(t, "CREATE TABLE dirty AS SELECT generate_series(1, 500000)")
	a.Down(t, pg.Kill)
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)

	cluster, name := a.Cluster.(*agenttest.FakeCluster), crm.CheckpointAttribute("pgsqld")
	checkpointed := func() bool {
		a.Divergence.HastenCheckpoint(t.Context(), 3)
		return a.SQL(t, "SELECT timeline_id FROM pg_control_checkpoint()") == "3"
	}
	require.NoError(t, cluster.SetPrivate(t.Context(), "a", name, "2"))
	for began := time.Now(); time.Since(began) < 3*time.Second; {
		// the last query of require.Never could outlive the test
		require.False(t, checkpointed(), "the request was for an earlier primary")
	}
	require.NoError(t, cluster.SetPrivate(t.Context(), "a", name, "3"))
	a.Divergence.HastenCheckpoint(t.Context(), 3)
	require.NoError(t, cluster.DeletePrivate(t.Context(), "a", name)) // the very next monitor has seen it
	require.Eventually(t, checkpointed, time.Minute, timing.PollInterval)
}
