package vote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

// A primary that is recovered in place may connect to itself while it still has the virtual IP.
func TestLastPrimaryVoted(t *testing.T) {
	record := &election.Record{Serial: 7, Node: "a"}
	voteOf := func(node string, serial uint64) election.Vote { return election.Vote{Node: node, Serial: serial} }
	require.True(t, lastPrimaryVoted(record, voteOf("a", 7), []election.Vote{voteOf("b", 7)}), "this node")
	require.True(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("a", 7)}), "another one")
	require.False(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("c", 7)}))
	require.False(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("a", 5)}), "a vote from before it was promoted")
	require.False(t, lastPrimaryVoted(nil, voteOf("a", 7), nil))
}
