package vote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

func TestSwitchoverNeedsEvidence(t *testing.T) {
	cases := map[string]struct {
		published map[string]string
		refusal   string
	}{
		"complete": {map[string]string{"a shutdown_lsn-pgsqld": "2#500"}, ""},
		"incomplete": {map[string]string{"a shutdown_lsn-pgsqld": "2#501"},
			"switchover cancelled: this node has WAL up to 0/1F4 on timeline 2"},
		"nothing published": {map[string]string{}, "did not say where its WAL ends"},
		"left from an earlier switchover": {map[string]string{"a shutdown_lsn-pgsqld": "1#400"},
			"did not say where its WAL ends"},
		"garbage": {map[string]string{"a shutdown_lsn-pgsqld": "now"},
			"attribute shutdown_lsn-pgsqld of a"},
		"another node's word": {map[string]string{"c shutdown_lsn-pgsqld": "2#500"},
			"did not say where its WAL ends"},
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

// A shutdown LSN from an earlier promotion, or another node's shutdown checkpoint, proves nothing about the timeline
// that the old primary has begun since.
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
				a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown =
					func(context.Context, wal.Position) (bool, error) { return true, nil }
				record, err := election.ParseRecord(text)
				require.NoError(t, err)
				me := candidate
				me.History = wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x100}}}
				_, err = a.Voter.Decide(t.Context(), me, &record, switchover,
					a.Voter.Gather(t.Context(), "b", switchover))
				if !refused {
					require.NoError(t, err)
					return
				}
				assert.ErrorContains(t, err,
					"this node has nothing of what a wrote on timeline 3, it is at 0/1F4 on timeline 2")
			}))
		}
	}
}

// On a timeline that is not the cluster's, a candidate can be past the old primary's shutdown LSN, or at a shutdown
// checkpoint of its own, and yet have none of that primary's WAL.
func TestSwitchoverToANodeOffTheClustersTimelines(t *testing.T) {
	record, err := election.ParseRecord("serial=7 timeline=3 node=a from=2@0/300 sync=a:0")
	require.NoError(t, err)
	cases := map[string]struct {
		ballot string
		left   bool
	}{
		"on the record's timeline":       {"serial=7 timeline=3 lsn=0/900 from=2@0/300", false},
		"on another one of its number":   {"serial=7 timeline=3 lsn=0/900 from=2@0/100", true},
		"on one that was begun too soon": {"serial=7 timeline=4 lsn=0/900 from=2@0/100", true},
	}
	for name, c := range cases {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(map[string]string{"a shutdown_lsn-pgsqld": "3#2304"})
			a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown =
				func(context.Context, wal.Position) (bool, error) { return true, nil }
			me, err := election.ParseBallot("b", c.ballot)
			require.NoError(t, err)
			_, err = a.Voter.Decide(t.Context(), me, &record, switchover, a.Voter.Gather(t.Context(), "b", switchover))
			if !c.left {
				require.NoError(t, err)
				assert.Empty(t, cluster.ScoreOf)
				return
			}
			assert.ErrorContains(t, err, "this node has left the cluster's timelines")
			assert.Equal(t, map[string]int{"b": election.ScoreBanned}, cluster.ScoreOf)
		}))
	}
}

// An old primary that PAF runs publishes no shutdown LSN, so its shutdown checkpoint is the proof.
func TestSwitchoverFromPAF(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(map[string]string{})
		assert.Error(t, decide(a, switchover), "its WAL does not end with a shutdown checkpoint")
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(_ context.Context, end wal.Position) (bool, error) {
			return end == candidate.Position, nil
		}
		a.UseRunDir(t.TempDir())
		a.Conf.PauseRestoreCommand = true
		a.Server.PauseRestore()
		assert.True(t, a.Server.MayRestoreBePaused())
		assert.NoError(t, decide(a, switchover))
		assert.False(t, a.Server.MayRestoreBePaused(), "the archive may have more WAL")
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) {
			return true, errors.New("no pg_waldump")
		}
		assert.ErrorContains(t, decide(a, switchover), "no pg_waldump")
	})
}

// An old primary that PAF runs votes when it is down. The candidate's last record can be the checkpoint of an earlier
// shutdown, and then it lacks what the old primary has written since.
func TestSwitchoverFromPAFThatHoldsMore(t *testing.T) {
	for vote, refused := range map[string]bool{"2#500": false, "2#501": true} {
		t.Run(vote, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(map[string]string{"a lsn_location-pgsqld": vote})
			a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown =
				func(context.Context, wal.Position) (bool, error) { return true, nil }
			err := decide(a, switchover)
			if !refused {
				require.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, "switchover cancelled: this node has WAL up to 0/1F4 on timeline 2")
			assert.Equal(t, map[string]int{"b": election.ScoreBanned}, cluster.ScoreOf)
		}))
	}
}

// The shutdown LSN may be late, and the candidate's last record be from an earlier shutdown.
func TestAShutdownCheckpointIsNoProofBesideThisAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(map[string]string{"a version-pgsqld": "1.0"})
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown =
			func(context.Context, wal.Position) (bool, error) { return true, nil }
		assert.ErrorContains(t, decide(a, switchover), "counts only beside PAF")
	})
}

// Pacemaker may demote a primary before its first monitor, while its shutdown LSN from an earlier demotion is still
// published.
func TestSwitchoverFromAPrimaryThatIsNotRecordedYet(t *testing.T) {
	const earlier = "serial=3 timeline=2 node=c from=1@0/100 sync=c:0"
	for name, c := range map[string]struct {
		record   string
		votedFor election.CandidateTerms
	}{
		"its promotion has begun":    {record: earlier + " next=a:1:b:2@0/1F4,1@0/100"},
		"the CIB has lost that note": {record: earlier, votedFor: election.CandidateTerms{"a": 1}},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(map[string]string{"a shutdown_lsn-pgsqld": "2#500"})
			record, err := election.ParseRecord(c.record)
			require.NoError(t, err)
			me := candidate
			me.History, me.StoredSummary = record.History, &election.StoredSummary{VotedFor: c.votedFor}
			_, err = a.Voter.Decide(t.Context(), me, &record, switchover, a.Voter.Gather(t.Context(), "b", switchover))
			assert.ErrorContains(t, err, "this node has nothing of what a wrote after its promotion")
		}))
	}
}

func TestAShutdownCheckpointIsNoProofIfThePrimaryMayBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown =
			func(context.Context, wal.Position) (bool, error) { return true, nil }
		a.Req.StopsInDoubt = true
		require.ErrorContains(t, decide(a, switchover), "may have been fenced")
		cluster.Attributes["a shutdown_lsn-pgsqld"] = "2#500"
		assert.NoError(t, decide(a, switchover), "its own word is one")
	})
}

// A switchover reads the timeline numbers that other nodes may have used, and no ballot. A vote without a serial does
// not show how an earlier promotion has ended.
func TestSwitchoverAsksForTimelinesOnly(t *testing.T) {
	a, _ := agenttest.New(map[string]string{
		"a lsn_location-pgsqld": "2#400", "c lsn_location-pgsqld": "7#500", "c ballot-pgsqld": "unread",
	})
	votes, err := a.Ballots.PresentTimelines(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(7), election.HighestTimeline(candidate, votes, nil))
	begun := &election.Record{
		Serial: 1, History: wal.History{Timeline: 7}, Next: []election.Attempt{{Rule: election.Rule{Primary: "c"}}},
	}
	require.Equal(t, wal.Timeline(8), election.HighestTimeline(candidate, votes, begun))
}
