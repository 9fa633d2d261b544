package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// A crashed primary whose start leaves it replaying, and which cannot say what it holds. With synchronous replication
// the others' votes suffice; with asynchronous replication it may hold what no other node has.
func TestWhoMayTakeOverWhileThePrimaryReplays(t *testing.T) {
	for name, c := range map[string]struct {
		sync, afterCrash string
		want             map[string]int
	}{
		"synchronous": {"b:1:c", metadata.AfterCrashAuto, map[string]int{
			"b": election.ScoreBannedSuspended, "c": election.ScoreBest,
		}},
		"synchronous, in place": {"b:1:c", metadata.AfterCrashRecover, map[string]int{
			"b": election.ScoreBannedSuspended, "c": election.ScoreSuspended,
		}},
		"asynchronous, not voting": {"b:0", metadata.AfterCrashAuto, map[string]int{
			"b": election.ScoreBannedSuspended, "c": election.ScoreSuspended,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a, cluster := agenttest.New(map[string]string{})
			a.Conf.AfterCrash = c.afterCrash
			a.Req.Deadline = time.Now().Add(time.Minute)
			a.UseInstance()
			cluster.ScoreOf = map[string]int{"b": election.ScorePrimary, "c": election.ScoreBest}
			cluster.Record = "serial=2 timeline=2 node=b from=1@0/1000 sync=" + c.sync
			actionsOn(a.Parts).leaveReplaying(t.Context(), true)
			require.Equal(t, c.want, cluster.ScoreOf)
			require.True(t, a.Remembered().WasPrimary)
		})
	}
}
