package judge_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
)

// A count is valid only for the next monitor: with an answer in between, it is a second older.
func TestAMissCountExpiresAfterOneInterval(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a := agenttest.EverySecond("10000")
		text := func(ago time.Duration) string {
			return fmt.Sprintf("2@%d", time.Now().Add(-ago).UnixMilli())
		}
		next, afterAnAnswer := text(time.Second), text(2*time.Second)
		time.Sleep(8 * time.Second) // the query waits for slow storage
		assert.Equal(t, 2, a.Decider.PreviousMisses(next))
		assert.Zero(t, a.Decider.PreviousMisses(afterAnAnswer))
	})(t)
}
