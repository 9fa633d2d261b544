package vote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// A primary that is recovered in place may connect to itself while it still has the virtual IP.
func TestLastPrimaryVoted(t *testing.T) {
	record := &election.Record{Serial: 7, Node: "a"}
	voteOf := func(node string, serial uint64) election.Vote { return election.Vote{Node: node, Serial: serial} }
	require.True(t, lastPrimaryVoted(record, voteOf("a", 7), []election.Vote{voteOf("b", 7)}), "this node")
	require.True(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("a", 7)}), "another one")
	require.False(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("c", 7)}))
	require.False(t, lastPrimaryVoted(record, voteOf("b", 7), []election.Vote{voteOf("a", 5)}),
		"a vote from before it was promoted")
	require.False(t, lastPrimaryVoted(nil, voteOf("a", 7), nil))
}

// The CIB has lost the promotion of the server's node, and this node has been promoted since.
func TestAPrimaryBehindThisNodesOwnPromotionIsNotAnotherSites(t *testing.T) {
	record := election.Record{Node: "a", History: wal.History{Timeline: 3}}
	me := election.Vote{Node: "a", Position: wal.Position{Timeline: 3}}
	begun := record.Promoting(me, election.Rule{})
	me.Position.Timeline = 7
	require.True(t, isClusterNode(remote.Server{Primary: true, Timeline: 4}, me, nil, &begun))
	require.False(t, isClusterNode(remote.Server{Primary: true, Timeline: 7}, me, nil, &begun),
		"this node may follow it")
	require.False(t, isClusterNode(remote.Server{Primary: true, Timeline: 4}, me, nil, &record),
		"the cluster has not begun timeline 7")
}
