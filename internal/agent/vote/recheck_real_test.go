//go:build realpg

package vote_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

func TestRealWALAfterTheVoteRefusesThePromotion(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Req.Request = agenttest.RecurringMonitor()
	holds, err := a.Server.WALPosition(t.Context())
	require.NoError(t, err)
	vote := election.Vote{Node: "b", Position: holds.End}
	require.NoError(t, a.Voter.CheckNoNewWAL(t.Context(), vote, nil, nil))
	vote.Position.LSN--
	var refusal *ocf.Error
	require.ErrorAs(t, a.Voter.CheckNoNewWAL(t.Context(), vote, nil, nil), &refusal)
	require.Equal(t, reason.ReceivedAfterVote.Name, refusal.Name)
}
