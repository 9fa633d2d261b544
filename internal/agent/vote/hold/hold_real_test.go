//go:build realpg

package hold_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/pg"
)

// Another process may end the hold while the follower halts the receiver again. Nobody but the follower would resume
// it.
func TestRealNothingStaysHaltedWithoutAMarker(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	a.Configure(t, "primary_conninfo = 'host=/nowhere'\n")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now()}))
	done := make(chan error, 1)
	go func() { _, err := a.Receiver.Follow(t.Context()); done <- err }()
	require.Eventually(t, func() bool { return a.Halted(t) }, time.Minute, timing.PollInterval)
	a.Receiver.File().Remove()
	require.NoError(t, <-done)
	require.Eventually(t, func() bool { return !a.Halted(t) }, 10*time.Second, timing.PollInterval)
}

func TestRealAVoteHaltsTheReceiver(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	require.Eventually(t, func() bool {
		return a.Receiver.HaltForVote(t.Context()) == nil && a.Halted(t)
	}, 30*time.Second, timing.PollInterval)
	a.Receiver.Release()
}
