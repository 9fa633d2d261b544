package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/election"
)

// A primary that is recovered where it was may receive from itself, while the virtual IP is still there.
func TestLastPrimaryThatIsBack(t *testing.T) {
	record := &election.Record{Serial: 7, Node: "a"}
	voteOf := func(node string, serial uint64) election.Vote { return election.Vote{Node: node, Serial: serial} }
	require.True(t, vote.IsBack(record, voteOf("a", 7), []election.Vote{voteOf("b", 7)}), "this node")
	require.True(t, vote.IsBack(record, voteOf("b", 7), []election.Vote{voteOf("a", 7)}), "another one")
	require.False(t, vote.IsBack(record, voteOf("b", 7), []election.Vote{voteOf("c", 7)}))
	require.False(t, vote.IsBack(record, voteOf("b", 7), []election.Vote{voteOf("a", 5)}), "a vote from before it was promoted")
	require.False(t, vote.IsBack(nil, voteOf("a", 7), nil))
}

// A node that has taken back its vote may have confirmed more since, however fresh this node's own vote is.
func TestVotesStandUntilTheRecordIsWritten(t *testing.T) {
	a, cluster := newTestAgent(map[string]string{"c lsn_location-pgsqld": "2#501", "a lsn_location-pgsqld": "2#400"})
	votes, err := a.ballots.PresentVotes(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	require.Len(t, votes, 2)
	require.NoError(t, a.voter.VotesStand(t.Context(), votes))

	cluster.private["c lsn_location-pgsqld"] = "2#502"
	require.ErrorIs(t, a.voter.VotesStand(t.Context(), votes), vote.ErrVotesGone, "another one")
	delete(cluster.private, "c lsn_location-pgsqld")
	require.ErrorIs(t, a.voter.VotesStand(t.Context(), votes), vote.ErrVotesGone, "taken back")
	votes[1].Replays = true
	require.NoError(t, a.voter.VotesStand(t.Context(), votes), "who replays receives nothing")
}
