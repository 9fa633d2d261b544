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
	"pgsqlms/internal/wal"
)

// decide is without a record, as before the first promotionEntry by this agent.
func decide(a *agenttest.Agent, t election.Transition) error {
	_, err := a.Voter.Decide(context.Background(), candidate, nil, t, a.Voter.Gather(context.Background(), "b", t))
	return err
}

var (
	candidate  = election.Vote{Node: "b", Position: wal.Position{Timeline: 2, LSN: 500}}
	failover   = election.Transition{Kind: election.Failover, Candidate: "b", Voters: []string{"b", "c"}}
	switchover = election.Transition{Kind: election.Switchover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "a", "c"}}
	handover   = election.Transition{Kind: election.Handover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "c"}}
)

func TestPromotionGoesToTheBestVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": "2#501"})
		err := decide(a, failover)
		assert.ErrorContains(t, err, "c holds more WAL")
		assert.Equal(t, ocf.ErrGeneric, ocf.CodeOf(err))
		assert.Equal(t, map[string]int{"b": 1, "c": 1000}, cluster.ScoreOf)
	})
}

// Who was chosen again after it stepped aside was so by a location rule.
func TestARuleDoesNotWinAgainAndAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": "2#501"})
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

// A vote that never comes costs a bounded time; an unreadable one too.
func TestVoterThatSaysNothingIsAbsent(t *testing.T) {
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

func TestSwitchoverNeedsEvidence(t *testing.T) {
	cases := map[string]struct {
		published map[string]string
		refusal   string
	}{
		"complete":                        {map[string]string{"a shutdown_lsn-pgsqld": "2#500"}, ""},
		"incomplete":                      {map[string]string{"a shutdown_lsn-pgsqld": "2#501"}, "switchover cancelled: this node has WAL up to 0/1F4 on timeline 2"},
		"nothing published":               {map[string]string{}, "did not say where its WAL ends"},
		"left from an earlier switchover": {map[string]string{"a shutdown_lsn-pgsqld": "1#400"}, "did not say where its WAL ends"},
		"garbage":                         {map[string]string{"a shutdown_lsn-pgsqld": "now"}, "attribute shutdown_lsn-pgsqld of a"},
		"another node's word":             {map[string]string{"c shutdown_lsn-pgsqld": "2#500"}, "did not say where its WAL ends"},
	}
	for name, c := range cases {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(c.published)
			err := decide(a, switchover)
			if c.refusal == "" {
				require.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, c.refusal)
			}
			if c.refusal == "" {
				assert.Empty(t, cluster.ScoreOf)
			} else {
				assert.Equal(t, map[string]int{"b": -1000000}, cluster.ScoreOf)
			}
		}))
	}
}

// What a primary said of an earlier reign, and the checkpoint of another one's shutdown, prove nothing about the timeline
// that it has begun since.
func TestSwitchoverNeedsTheOldPrimarysTimeline(t *testing.T) {
	for text, refused := range map[string]bool{
		"serial=3 timeline=3 node=a from=2@0/1F4 sync=a:0": true,
		"serial=3 timeline=3 node=A from=2@0/1F4 sync=A:0": true,
		"serial=3 timeline=3 node=c from=2@0/1F4 sync=c:0": false,
		"serial=3 timeline=2 node=a from=1@0/100 sync=a:0": false,
	} {
		for _, published := range []map[string]string{{"a shutdown_lsn-pgsqld": "2#500"}, {}} {
			t.Run(text, agenttest.InBubble(func(t *testing.T) {
				a, _ := agenttest.New(published)
				a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
				record, err := election.ParseRecord(text)
				require.NoError(t, err)
				me := candidate
				me.History = wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x100}}}
				_, err = a.Voter.Decide(t.Context(), me, &record, switchover, a.Voter.Gather(t.Context(), "b", switchover))
				if !refused {
					require.NoError(t, err)
					return
				}
				assert.ErrorContains(t, err, "this node has nothing of what a wrote on timeline 3, it is at 0/1F4 on timeline 2")
			}))
		}
	}
}

// An old primary run by PAF publishes nothing; its shutdown checkpoint speaks for it.
func TestSwitchoverFromPAF(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(map[string]string{})
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(_ context.Context, end wal.Position) (bool, error) {
			return end == candidate.Position, nil
		}
		assert.NoError(t, decide(a, switchover))
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, errors.New("no pg_waldump") }
		assert.ErrorContains(t, decide(a, switchover), "no pg_waldump")
	})
}

func TestHandoverIsDecidedByThoseWhoRemain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(map[string]string{
			"a shutdown_lsn-pgsqld": "2#900", "c lsn_location-pgsqld": "2#400"})
		assert.NoError(t, decide(a, handover), "there is no old primary to go back to")
	})
}

func TestAttrdDownRefusesAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, transition := range []election.Transition{switchover, failover} {
			a, cluster := agenttest.New(nil)
			cluster.Failing = errors.New("could not connect to attrd")
			assert.ErrorContains(t, decide(a, transition), "could not connect to attrd", transition.Kind)
		}
	})
}

func TestAttrdHangingRefusesAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, transition := range []election.Transition{switchover, failover} {
			a, cluster := agenttest.New(nil)
			cluster.Hanging = true
			assert.Error(t, decide(a, transition), transition.Kind)
		}
	})
}

// A vote that was read once counts, whatever the attribute manager says of it later.
func TestGarbageAfterAFailureIsNoExcuse(t *testing.T) {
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
