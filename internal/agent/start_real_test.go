//go:build realpg

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// Timeline 2 begins before the end of the standby's WAL, and the cluster goes on from that end with timeline 3.
func TestRealStartAfterMeetingAnAbandonedTimeline(t *testing.T) {
	standby := agenttest.RealAgent(t, "wal_keep_size = '1GB'\n")
	follow := func(primary agenttest.RealInstance) {
		standby.Configure(t, "primary_conninfo = 'host="+primary.Conf.Host+
			" port=5432 user=postgres application_name=b'\n")
	}
	standby.Down(t, pg.Fast)
	fenced := standby.Copied(t)
	require.NoError(t, os.Remove(filepath.Join(standby.Conf.DataDir, "standby.signal")))
	standby.Run(t, "pg_ctl", "start", "-w", "-D", standby.Conf.DataDir, "-l",
		filepath.Join(standby.Conf.DataDir, "first.log"))
	standby.SQL(t, "CREATE TABLE orders AS SELECT 1 AS id")
	standby.Down(t, pg.Fast)
	primary := standby.Copied(t)

	require.NoError(t, fenced.Server.StartStandby(t.Context()))
	fenced.Promoted(t)
	follow(fenced)
	require.NoError(t, standby.Server.StartStandby(t.Context()))
	require.Eventually(t, func() bool {
		_, err := standby.DB.History(2)
		return err == nil
	}, time.Minute, timing.PollInterval)
	standby.Down(t, pg.Fast)

	require.NoError(t, primary.Server.StartStandby(t.Context()))
	require.NoError(t, primary.DB.SkipTimeline(t.Context(), 2))
	primary.Promoted(t)
	primary.SQL(t, "INSERT INTO orders VALUES (2)")
	h, err := primary.DB.History(3)
	require.NoError(t, err)
	follow(primary)
	standby.Cluster.(*agenttest.FakeCluster).PromotedNodes = []string{"c"}
	_, err = actionsOn(standby.Parts).startStopped(t.Context())
	require.ErrorContains(t, err, "requested timeline 2 ",
		"without a record nothing says that the timeline is abandoned")

	standby.KnowsOnly(fmt.Sprintf("serial=5 timeline=3 node=c from=1@%s", h.Parent().End))
	_, err = actionsOn(standby.Parts).startStopped(t.Context())
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		return standby.SQL(t, "SELECT count(*) FROM orders") == "2"
	}, time.Minute, timing.PollInterval)
}
