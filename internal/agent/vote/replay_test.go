package vote_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// The candidate's promotionEntry waits for a crashed primary that alone holds the last commits. That node's ballot is what a
// replaying server gives.
func TestPromotionWaitsForTheReplayOfWhoHoldsMore(t *testing.T) {
	for name, c := range map[string]struct {
		holds, afterCrash, refusal string
	}{
		"more":                  {"0/1F5", metadata.AfterCrashAuto, "waits for c; c still replays its WAL"},
		"as much":               {"0/1F4", metadata.AfterCrashAuto, ""},
		"as much, recover":      {"0/1F4", metadata.AfterCrashRecover, "waits for c"},
		"more, and not awaited": {"0/1F5", metadata.AfterCrashFailover, ""},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			ballot := "serial=2 timeline=2 lsn=" + c.holds + " from=1@0/100 witness=yes replays=yes"
			vote, err := election.ParseBallot("c", ballot)
			require.NoError(t, err)
			a, cluster := agenttest.New(map[string]string{"c ballot-pgsqld": ballot, "c lsn_location-pgsqld": vote.Position.String()})
			a.Conf.AfterCrash = c.afterCrash
			a.Req.Deadline = time.Now().Add(time.Minute)
			cluster.ScoreOf = map[string]int{"b": election.ScoreBest, "c": election.ScoreBannedHeld}
			record, err := election.ParseRecord("serial=2 timeline=2 node=c from=1@0/100 sync=c:0")
			require.NoError(t, err)
			me := candidate
			me.Serial, me.History = 2, record.History
			_, err = a.Voter.Decide(t.Context(), me, &record, failover, a.Voter.Gather(t.Context(), "b", failover))
			if c.refusal == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.refusal)
			require.Equal(t, map[string]int{"b": election.ScoreBannedHeld, "c": election.ScoreBannedHeld}, cluster.ScoreOf)
		}))
	}
}
