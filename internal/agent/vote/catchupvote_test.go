package vote_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

// The caller decides the election before it looks at the error, and an empty vote makes that panic.
func TestACandidateThatCannotVoteAfterACatchUpKeepsItsVote(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.DB, cluster.Failing = slowStandby{Postgres: a.DB}, context.DeadlineExceeded
	a.Wire()
	after, err := a.CatchUp.VoteAfter(t.Context(), candidate, false)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	assert.Equal(t, candidate, after)
}
