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

// A vote and a ballot that differ are not of one election: one of them is left over. To count what the older one says would
// be to take the node for one that holds less.
func TestBallotOfAnotherVoteDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{
			"c ballot-pgsqld": "serial=0 timeline=2 lsn=0/100", "c lsn_location-pgsqld": "2#501",
		})
		time.AfterFunc(5*timing.AttrdPollInterval, func() {
			_ = cluster.SetPrivate(context.Background(), "c", "ballot-pgsqld", "serial=0 timeline=2 lsn=0/1F5")
		})
		assert.ErrorContains(t, decide(a, failover), "c holds more WAL")
	})
}

// An old primary that PAF runs votes when it is down. The last record of a candidate can be the checkpoint of another
// shutdown, one before: what the old primary has written since is missing here.
func TestSwitchoverFromPAFThatHoldsMore(t *testing.T) {
	for vote, refused := range map[string]bool{"2#500": false, "2#501": true} {
		t.Run(vote, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.New(map[string]string{"a lsn_location-pgsqld": vote})
			a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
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

// A node that cannot vote may hold more than the winner: it is not to meet that one unasked.
func TestWhoCannotVoteStaysHalted(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	cluster.Failing = errors.New("busy")
	require.ErrorContains(t, a.Voter.BeforePromote(t.Context()), "this node cannot vote")
	_, bound := a.Receiver.Current()
	require.True(t, bound)
}

// A switchover asks for the numbers of timelines that others may have begun, and for no ballot. A vote that names no record
// does not tell how a promotionEntry has ended that was begun before.
func TestSwitchoverAsksForTimelinesOnly(t *testing.T) {
	a, _ := agenttest.New(map[string]string{"a lsn_location-pgsqld": "2#400", "c lsn_location-pgsqld": "7#500", "c ballot-pgsqld": "unread"})
	votes, err := a.Ballots.PresentTimelines(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	require.Equal(t, wal.Timeline(7), election.HighestTimeline(candidate, votes, nil))
	begun := &election.Record{Serial: 1, History: wal.History{Timeline: 7}, Next: []election.Attempt{{Rule: election.Rule{Primary: "c"}}}}
	require.Equal(t, wal.Timeline(8), election.HighestTimeline(candidate, votes, begun))
}
