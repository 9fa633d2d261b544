package newdata

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlyAReplayThatMovesOnIsHeadway(t *testing.T) {
	var r Replay
	now := time.Unix(1e9, 0)
	for _, look := range []struct {
		after   time.Duration
		segment string
		headway bool
	}{
		{0, "", false}, {time.Hour, "02", false}, {time.Second, "03", false}, {time.Minute, "04", true},
		{time.Minute, "04", false}, {time.Minute, "", false}, {time.Minute, "03", false}, {0, "05", true},
		{LongestReplay, "06", false},
	} {
		now = now.Add(look.after)
		assert.Equal(t, look.headway, r.MovesOn(look.segment, now), look)
	}
}
