package standby

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/timing"
)

// A debounce lasts as long with a monitor every second as with the intervals that PAF recommends.
func TestHowManyMonitorsALengthOfTimeTakes(t *testing.T) {
	for _, c := range []struct {
		what            timing.Debounce
		every           time.Duration
		monitors        int
		fewest, longest time.Duration
	}{
		{timing.Settled, 15 * time.Second, 2, 15 * time.Second, 15 * time.Second},
		{timing.Settled, 16 * time.Second, 2, 15 * time.Second, 16 * time.Second},
		{timing.Settled, 2 * time.Second, 9, 15 * time.Second, 17 * time.Second},
		{unreachable, 16 * time.Second, 5, time.Minute, 64 * time.Second},
		{unreachable, 2 * time.Second, 31, time.Minute, time.Minute},
		{lastPrimaryWait, 16 * time.Second, 3, 30 * time.Second, 32 * time.Second},
		{lastPrimaryWait, 2 * time.Second, 16, 30 * time.Second, 30 * time.Second},
		{lastPrimaryWait, time.Hour, 3, time.Hour, 2 * time.Hour},
		{lastPrimaryWait, 0, 3, 0, 0},
	} {
		n := c.what.MonitorsAt(c.every)
		assert.Equal(t, c.monitors, n, "%v every %s", c.what, c.every)
		span := time.Duration(n-1) * c.every
		assert.GreaterOrEqual(t, span, c.fewest)
		assert.LessOrEqual(t, span, c.longest)
	}
}
