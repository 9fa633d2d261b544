package ballot_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

// interrupted is a cluster that calls a function before each read or deletion of an attribute.
type interrupted struct {
	*agenttest.FakeCluster
	before func(name string)
}

func (c interrupted) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	c.before(name)
	return c.FakeCluster.PrivateOfAll(ctx, name)
}

func (c interrupted) DeletePrivate(ctx context.Context, node, name string) error {
	c.before(name)
	return c.FakeCluster.DeletePrivate(ctx, node, name)
}

// Node a runs PAF. Node c still replays, and withdraws its vote between the two reads.
func TestAWithdrawnVoteDoesNotPassForPAFs(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{
		"a lsn_location-pgsqld": "2#400",
		"c lsn_location-pgsqld": "2#500",
		"c ballot-pgsqld":       "serial=3 timeline=2 lsn=0/1F4 from=1@0/100 witness=yes replays=yes",
	})
	a.Cluster = interrupted{cluster, func(name string) {
		if name == "ballot-pgsqld" {
			delete(cluster.Attributes, "c lsn_location-pgsqld")
			delete(cluster.Attributes, "c ballot-pgsqld")
		}
	}}
	a.Wire()
	votes, err := a.Ballots.PresentVotes(t.Context(), []string{"a", "c"})
	require.NoError(t, err)
	assert.Equal(t, []string{"a"}, election.NodesOf(votes))
}

func TestTheBallotIsWithdrawnLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{
			"b lsn_location-pgsqld": "2#500", "b ballot-pgsqld": "serial=3 timeline=2 lsn=0/1F4",
		})
		a.Cluster = interrupted{cluster, func(name string) {
			switch name {
			case "lsn_location-pgsqld":
				time.Sleep(10 * time.Millisecond) // this deletion is the slower one
			case "ballot-pgsqld":
				_, voted, _ := cluster.Private(t.Context(), "b", "lsn_location-pgsqld")
				assert.False(t, voted)
			}
		}}
		a.Wire()
		require.True(t, a.Ballots.Withdraw(t.Context()))
		assert.Empty(t, cluster.Attributes)
	})
}

func TestAStandbyThatHasOpenedKeepsItsVote(t *testing.T) {
	const ballot = "serial=3 timeline=2 lsn=0/1F4"
	a, cluster := agenttest.New(map[string]string{
		"c lsn_location-pgsqld": "2#500", "c ballot-pgsqld": ballot + " closed=yes",
	})
	votes, err := a.Ballots.PresentVotes(t.Context(), []string{"c"})
	require.NoError(t, err)
	require.True(t, votes[0].Closed)
	cluster.Attributes["c ballot-pgsqld"] = ballot
	withdrawn, replaced, err := a.Ballots.Changes(t.Context(), votes)
	require.NoError(t, err)
	assert.Empty(t, withdrawn)
	assert.Empty(t, replaced)
}
