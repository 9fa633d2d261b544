package action_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

// Each unanswered monitor waits for its timeout, so fewer of them span the same time.
func TestMonitorsThatWaitForAnAnswer(t *testing.T) {
	assert.Equal(t, 5, timing.Hangs.MonitorsAt(agenttest.EverySecond("10000").Req.UnansweredInterval()))
	assert.Equal(t, 3, timing.Hangs.MonitorsAt(agenttest.EverySecond("60000").Req.UnansweredInterval()))
	a, _ := agenttest.New(nil)
	assert.Equal(t, 3, timing.Hangs.MonitorsAt(a.Req.UnansweredInterval()), "by hand")
}
