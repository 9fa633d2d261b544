package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/vote/hold"
)

// A monitor wakes what was halted for a vote and forgotten, also where the instance gives no answer.
func TestAMonitorEndsAForgottenPromise(t *testing.T) {
	a, _ := agenttest.WithoutServer(t)
	a.Req.Request = agenttest.MonitorOf("Unpromoted", "3.16.1")
	for age, bound := range map[time.Duration]bool{0: true, time.Minute: false} {
		require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(-age)}))
		_, _ = actionsOn(a.Parts).monitor(t.Context())
		_, still := a.Receiver.Current()
		require.Equal(t, bound, still, age)
	}
}
