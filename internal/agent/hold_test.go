package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/vote/hold"
)

// A hold that awaits a comparison with the primary would never end on the node that is to be the primary.
func TestAMonitorEndsTheHoldOfAPromotionThatGoesOn(t *testing.T) {
	for since, want := range map[time.Time]hold.State{time.Now(): hold.Streaming, {}: hold.Diverged} {
		a, _ := agenttest.WithoutServer(t)
		a.Req.Request = agenttest.PromotedMonitor()
		a.Remember(func(m *assembly.ActionState) { m.PromotingSince = since })
		require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now(), Diverged: true}))
		actionsOn(a.Parts).releaseHold(t.Context())
		assert.Equal(t, want, a.Receiver.State())
	}
}
