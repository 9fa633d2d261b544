package vote_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/vote"
)

// A node that has withdrawn its vote may have acknowledged more WAL since, however recent this node's own vote is.
func TestAChangedVoteRefusesThePromotion(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{"c lsn_location-pgsqld": "2#501", "a lsn_location-pgsqld": "2#400"})
	votes, err := a.Ballots.PresentVotes(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	require.Len(t, votes, 2)
	require.NoError(t, a.Voter.CheckVotesUnchanged(t.Context(), votes))

	cluster.Attributes["c ballot-pgsqld"] = "serial=3 timeline=2 lsn=0/1F6 from=1@0/100"
	require.ErrorIs(t, a.Voter.CheckVotesUnchanged(t.Context(), votes), vote.ErrVotesChanged, "another one is being published")
	delete(cluster.Attributes, "c ballot-pgsqld")
	a.CRM = withoutBallots{a.CRM}
	a.Wire()
	require.ErrorIs(t, a.Voter.CheckVotesUnchanged(t.Context(), votes), errNoBallots)
	a.CRM = cluster
	a.Wire()
	cluster.Attributes["c lsn_location-pgsqld"] = "2#502"
	require.ErrorIs(t, a.Voter.CheckVotesUnchanged(t.Context(), votes), vote.ErrVotesChanged, "another one")
	delete(cluster.Attributes, "c lsn_location-pgsqld")
	require.ErrorIs(t, a.Voter.CheckVotesUnchanged(t.Context(), votes), vote.ErrVotesChanged, "taken back")
	votes[1].Replays = true
	require.NoError(t, a.Voter.CheckVotesUnchanged(t.Context(), votes), "who replays receives nothing")
}

var errNoBallots = errors.New("no connection")

// withoutBallots is a cluster whose ballots cannot be read.
type withoutBallots struct{ system.Cluster }

func (c withoutBallots) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	if name == "ballot-pgsqld" {
		return nil, errNoBallots
	}
	return c.Cluster.PrivateOfAll(ctx, name)
}
