package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// A crashed primary whose start leaves it replaying, and which cannot say what it holds. With synchronous replication the
// others' votes suffice; with asynchronous replication it may hold what no other node has.
func TestWhoMayTakeOverWhileThePrimaryReplays(t *testing.T) {
	for name, c := range map[string]struct {
		sync, afterCrash string
		want             map[string]int
	}{
		"synchronous":              {"b:1:c", metadata.AfterCrashAuto, map[string]int{"b": election.ScoreBannedHeld, "c": election.ScoreBest}},
		"synchronous, in place":    {"b:1:c", metadata.AfterCrashRecover, map[string]int{"b": election.ScoreBannedHeld, "c": election.ScoreHeld}},
		"asynchronous, not voting": {"b:0", metadata.AfterCrashAuto, map[string]int{"b": election.ScoreBannedHeld, "c": election.ScoreHeld}},
	} {
		t.Run(name, func(t *testing.T) {
			a, cluster := newTestAgent(map[string]string{})
			a.conf.AfterCrash = c.afterCrash
			a.req.Deadline = time.Now().Add(time.Minute)
			a.useInstance()
			cluster.scores = map[string]int{"b": election.ScorePrimary, "c": election.ScoreBest}
			cluster.property = "serial=2 timeline=2 node=b from=1@0/1000 sync=" + c.sync
			a.leaveReplaying(t.Context(), true)
			require.Equal(t, c.want, cluster.scores)
			require.True(t, a.remembered().WasPrimary)
		})
	}
}

// The candidate's promotion waits for a crashed primary that alone holds the last commits. That node's ballot is what a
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
		t.Run(name, inBubble(func(t *testing.T) {
			ballot := "serial=2 timeline=2 lsn=" + c.holds + " from=1@0/100 witness=yes replays=yes"
			vote, err := election.ParseBallot("c", ballot)
			require.NoError(t, err)
			a, cluster := newTestAgent(map[string]string{"c ballot-pgsqld": ballot, "c lsn_location-pgsqld": vote.Position.String()})
			a.conf.AfterCrash = c.afterCrash
			a.req.Deadline = time.Now().Add(time.Minute)
			cluster.scores = map[string]int{"b": election.ScoreBest, "c": election.ScoreBannedHeld}
			record, err := election.ParseRecord("serial=2 timeline=2 node=c from=1@0/100 sync=c:0")
			require.NoError(t, err)
			me := candidate
			me.Serial, me.History = 2, record.History
			_, err = a.voter.Decide(t.Context(), me, &record, failover, a.voter.Gather(t.Context(), "b", failover))
			if c.refusal == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.refusal)
			require.Equal(t, map[string]int{"b": election.ScoreBannedHeld, "c": election.ScoreBannedHeld}, cluster.scores)
		}))
	}
}
