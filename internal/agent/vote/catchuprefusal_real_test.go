//go:build realpg

package vote_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/remote"
)

func TestAFetchRefusesAnotherClusterAndAPrimary(t *testing.T) {
	own, other := agenttest.RealAgent(t, ""), agenttest.RealAgent(t, "")
	until := position(t, other).End
	require.ErrorContains(t, fetch(own, other, until)(t.Context()), "found the system identifier")
	own.Promoted(t)
	require.ErrorIs(t, fetch(own, own, until)(t.Context()), remote.ErrPrimary)
}
