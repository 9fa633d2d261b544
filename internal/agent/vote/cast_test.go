package vote_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
)

// A node that cannot vote may have more WAL than the winner, and must not connect to it before a comparison.
func TestANodeThatCannotVoteStaysHalted(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	cluster.Failing = errors.New("busy")
	require.ErrorContains(t, a.Voter.BeforePromote(t.Context()), "this node cannot vote")
	_, bound := a.Receiver.Current()
	require.True(t, bound)
}
