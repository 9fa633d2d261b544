//go:build realpg

package server_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
)

// A restart that cannot be recorded would be repeated after every crash.
func TestRealNoRestartWithoutItsMark(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Promoted(t)
	a.Down(t, pg.Kill)
	require.NoError(t, os.Mkdir(a.Server.RestartedFile(), 0o700))
	long := time.Now().Add(-time.Hour)
	require.NoError(t, os.Chtimes(a.Server.RestartedFile(), long, long))
	require.Error(t, a.Server.RestartInPlace(t.Context()))
	require.False(t, a.Server.PostmasterRuns())
}
