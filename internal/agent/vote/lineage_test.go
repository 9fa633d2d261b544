package vote_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/wal"
)

// On a timeline that is not the cluster's, a candidate can be past the end of the old primary's log, or at a shutdown
// checkpoint of its own, and hold nothing of what that one wrote.
func TestSwitchoverToWhoLeftTheTimelines(t *testing.T) {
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
			a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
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
