//go:build realpg

package diverge_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

// Pacemaker knows of no primary, but one runs. A diverged node is started for its vote only once that primary is gone.
// The history file stands behind a gap, as a start with restore_command leaves it.
func TestRealNoStartForAVoteBesideAPrimary(t *testing.T) {
	old, primary := agenttest.DivergedPair(t)
	history := filepath.Join(old.Conf.DataDir, "pg_wal", "00000004.history")
	require.NoError(t, os.WriteFile(history, []byte("1\t0/1000000\tno recovery target specified\n"), 0o644))
	old.Cluster.(*agenttest.FakeCluster).Record = "serial=2 timeline=4 node=c from=1@0/1000000 sync=c:1:b"
	old.Conf.SyncGuard = true
	agenttest.NextAction(old.Agent, "start", "start_uname=b")

	_, needed := old.Divergence.TimelineToVoteFrom(t.Context(), &datadir.StartupError{})
	require.False(t, needed)

	primary.Down(t, pg.Fast)
	timeline, needed := old.Divergence.TimelineToVoteFrom(t.Context(), &datadir.StartupError{})
	require.True(t, needed)
	require.EqualValues(t, 2, timeline)
}
