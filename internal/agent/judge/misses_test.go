package judge_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
)

// A count is of one monitor after the other: an answer in between comes a second later.
func TestACountOfEverySecond(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a := agenttest.EverySecond("10000")
		text := func(ago time.Duration) string {
			return fmt.Sprintf("2@%d", time.Now().Add(-ago).UnixMilli())
		}
		next, afterAnAnswer := text(time.Second), text(2*time.Second)
		time.Sleep(8 * time.Second) // PostgreSQL is asked, and storage is slow
		assert.Equal(t, 2, a.Judge.CountedBefore(next))
		assert.Zero(t, a.Judge.CountedBefore(afterAnAnswer))
	})(t)
}
