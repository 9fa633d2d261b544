//go:build realpg

package httpserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// The instance is its own primary, on timeline 2.
func TestRealLagOfACascadingStandbyIsUnknownOnAnotherTimeline(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Fast)
	a.Configure(t, "primary_conninfo = 'host="+a.Conf.Host+" user=postgres'\n")
	a.Run(t, "pg_ctl", "start", "-D", a.Conf.DataDir, "-l", a.Conf.LogPath)
	ask := func(on wal.Timeline) wal.LSN {
		return askPrimaryLSN(t.Context(), survey.Instance{Instance: pg.New(a.Conf.Instance())}, Database{
			End: wal.Position{Timeline: on},
		})
	}
	require.Eventually(t, func() bool { return ask(2) != 0 }, time.Minute, timing.ConnectInterval,
		"a slow answer counts as none")
	require.Zero(t, ask(1))
}
