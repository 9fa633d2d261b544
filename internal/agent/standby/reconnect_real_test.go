//go:build realpg

package standby_test

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// A WAL receiver has connected to a server that never answers, as happens while the primary's address moves, and waits
// forever. The primary is at that address by now, and would let it stream.
func TestRealReceiverThatWaitsForNobody(t *testing.T) {
	standby := agenttest.RealAgent(t, "")
	standby.Down(t, pg.Fast)
	primary := standby.Copied(t)
	require.NoError(t, primary.Server.StartStandby(t.Context()))
	primary.Promoted(t)

	address := filepath.Join(standby.Conf.Host, "address")
	require.NoError(t, os.Mkdir(address, 0o755))
	socket := filepath.Join(address, ".s.PGSQL.5432")
	nobody, err := net.Listen("unix", socket)
	require.NoError(t, err)
	nobody.(*net.UnixListener).SetUnlinkOnClose(false)
	defer nobody.Close()
	require.NoError(t, os.Chmod(socket, 0o777))

	standby.Configure(t,
		"primary_conninfo = 'host="+address+" port=5432 user=postgres'\nwal_retrieve_retry_interval = '100ms'\n")
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	waits := func() bool {
		return standby.SQL(t, "SELECT wait_event ILIKE 'LibPQWalReceiverConnect' FROM pg_stat_activity WHERE "+
			"backend_type = 'walreceiver'") == "t"
	}
	require.Eventually(t, waits, time.Minute, timing.PollInterval)
	require.NoError(t, os.Symlink(filepath.Join(primary.Conf.Host, ".s.PGSQL.5432"), socket+".new"))
	require.NoError(t, os.Rename(socket+".new", socket))

	standby.Req.Request = agenttest.RecurringMonitor()
	standby.Cluster.(*agenttest.FakeCluster).ScoreOf["c"] = 1001
	require.NoError(t, standby.Standby.Check(t.Context(), query.Status{InRecovery: true}),
		"the first one that does not find it streaming")
	require.True(t, waits(), "the trap is not there, this test proves nothing")
	require.NoError(t, standby.Standby.Check(t.Context(), query.Status{InRecovery: true}))
	require.Eventually(t, func() bool {
		return standby.SQL(t, "SELECT status FROM pg_stat_wal_receiver") == "streaming"
	}, time.Minute, timing.PollInterval)
}
