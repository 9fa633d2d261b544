package vote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// farAhead is a vote with more WAL than a candidate would fetch.
const farAhead = "2#100000000"

func TestPromotionGoesToTheBestVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": farAhead})
		err := decide(a, failover)
		assert.ErrorContains(t, err, "c holds more WAL")
		assert.Equal(t, ocf.ErrGeneric, ocf.CodeOf(err))
		assert.Equal(t, map[string]int{"b": 1, "c": 1000}, cluster.ScoreOf)
	})
}

// If a node is chosen again after it has yielded, a location rule has chosen it.
func TestALocationRuleDoesNotRepeatALostElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": farAhead})
		cluster.ScoreOf = map[string]int{"b": 1, "c": 1000}
		assert.ErrorContains(t, decide(a, failover), "c holds more WAL")
		assert.Equal(t, map[string]int{"b": election.ScoreBanned, "c": 1000}, cluster.ScoreOf)
	})
}

func TestPromotionGoesOnWithTheBest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": "2#500"})
		require.NoError(t, decide(a, failover))
		assert.Empty(t, cluster.ScoreOf, "a score that is written disturbs the transition")
	})
}

// A missing or unreadable vote costs a bounded time.
func TestVoterWithoutAVoteIsAbsent(t *testing.T) {
	for name, private := range map[string]map[string]string{
		"no vote": {}, "garbage": {"c lsn_location-pgsqld": "2#many"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(private)
			began := time.Now()
			require.NoError(t, decide(a, failover))
			assert.Less(t, time.Since(began), timing.AttrdTimeout+time.Second)
		}))
	}
}

// A vote may arrive after the candidate began to wait.
func TestVoteThatComesLateCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		time.AfterFunc(5*timing.AttrdPollInterval, func() {
			_ = cluster.SetPrivate(context.Background(), "c", "lsn_location-pgsqld", "3#1")
		})
		assert.ErrorContains(t, decide(a, failover), "c holds more WAL")
	})
}

// An error of attrd that passes within the wait does not refuse the promotion.
func TestVotesAreReadAgainAfterAnAttrdError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		cluster.Failing = errors.New("busy")
		time.AfterFunc(5*timing.AttrdPollInterval, func() {
			cluster.Mu.Lock()
			defer cluster.Mu.Unlock()
			cluster.Failing = nil
			cluster.Attributes["c lsn_location-pgsqld"] = "2#500"
		})
		assert.NoError(t, decide(a, failover))
	})
}

// If lsn_location and ballot differ, one of them is left from an earlier election. Counting that one would understate
// the node's WAL.
func TestBallotOfAnotherVoteDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{
			"c ballot-pgsqld": "serial=0 timeline=2 lsn=0/100", "c lsn_location-pgsqld": farAhead,
		})
		time.AfterFunc(5*timing.AttrdPollInterval, func() {
			_ = cluster.SetPrivate(context.Background(), "c", "ballot-pgsqld", "serial=0 timeline=2 lsn=0/5F5E100")
		})
		assert.ErrorContains(t, decide(a, failover), "c holds more WAL")
	})
}

func TestHandoverIsDecidedByTheRemainingNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(map[string]string{
			"a shutdown_lsn-pgsqld": "2#900", "c lsn_location-pgsqld": "2#400"})
		assert.NoError(t, decide(a, handover), "there is no old primary to go back to")
	})
}

// The promotion waits for a crashed primary that alone has the last commits. Its ballot is that of a replaying server.
func TestPromotionWaitsForAReplayingNodeWithMoreWAL(t *testing.T) {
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
			a, cluster := agenttest.New(map[string]string{
				"c ballot-pgsqld": ballot, "c lsn_location-pgsqld": vote.Position.String(),
			})
			a.Conf.AfterCrash = c.afterCrash
			a.Req.Deadline = time.Now().Add(time.Minute)
			cluster.ScoreOf = map[string]int{"b": election.ScoreBest, "c": election.ScoreBannedSuspended}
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
			require.Equal(t, map[string]int{"b": election.ScoreBannedSuspended, "c": election.ScoreBannedSuspended},
				cluster.ScoreOf)
		}))
	}
}

// After an aborted reload Pacemaker takes the primary for a standby, and would not demote it.
func TestNoPromotionBesideALastPrimaryThatHasNotVoted(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=c from=1@0/100 sync=c:0")
	require.NoError(t, err)
	for primaryOn, refused := range map[string]bool{"c": true, "a": false} {
		synctest.Test(t, func(t *testing.T) {
			a, cluster := agenttest.New(nil)
			a.DB.(*agenttest.FakeInstance).PrimaryOn = primaryOn
			me := candidate
			me.Serial, me.History = record.Serial, record.History
			_, err := a.Voter.Decide(t.Context(), me, &record, failover, a.Voter.Gather(t.Context(), "b", failover))
			if !refused {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, "c runs as the primary")
			assert.Equal(t, map[string]int{"b": 1, "c": 1000}, cluster.ScoreOf)
		})
	}
}

// The primary c is fenced, and a has not voted. c may return with its own CIB before a monitor has run here.
func TestARefusedPromotionOutranksTheCIBOfALostPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster, record := agenttest.MonitoredWith(t, "b", "serial=2 timeline=2 node=c from=1@0/100 sync=c:1:a,b",
			map[string]string{"b keeps-list-pgsqld": "yes"})
		cluster.ClusterState.Nodes[2].Online = false
		me, alone := candidate, election.Transition{Kind: election.Failover, Candidate: "b", Voters: []string{"b"}}
		me.Serial, me.History = record.Serial, record.History
		_, err := a.Voter.Decide(t.Context(), me, &record, alone, a.Voter.Gather(t.Context(), "b", alone))
		require.ErrorContains(t, err, "waits for")
		assert.Equal(t, 1, cluster.Preferred)
	})
}
