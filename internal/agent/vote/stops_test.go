package vote_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/wal"
)

func TestAShutdownCheckpointIsNoProofIfThePrimaryMayBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.DB.(*agenttest.FakeInstance).OnEndsWithShutdown = func(context.Context, wal.Position) (bool, error) { return true, nil }
		a.Voter.StopsInDoubt = true
		require.ErrorContains(t, decide(a, switchover), "may have been fenced")
		cluster.Attributes["a shutdown_lsn-pgsqld"] = "2#500"
		assert.NoError(t, decide(a, switchover), "its own word is one")
	})
}
