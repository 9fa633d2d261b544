package standby_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// Where the cluster's tools are slow, each monitor asks for longer, as far as its own time goes.
func TestAnElectionIsNotGivenUpForASlowCluster(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	asks := func() time.Duration {
		ctx, cancel := a.Standby.ElectionWait(ctx)
		defer cancel()
		end, _ := ctx.Deadline()
		return time.Until(end).Round(time.Second / 2)
	}
	for _, want := range []time.Duration{timing.StandbyQueryTimeout, 2 * timing.StandbyQueryTimeout, 4 * timing.StandbyQueryTimeout, 8 * timing.StandbyQueryTimeout, 14 * time.Second, 14 * time.Second} {
		assert.Equal(t, want, asks())
		a.Standby.CountUndecided(context.DeadlineExceeded)
	}
	a.Standby.CountUndecided(nil)
	assert.Equal(t, timing.StandbyQueryTimeout, asks())
}
